// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// guestCases cover how the library affects the metrics and logs of the program that imports it.
// client-go's metrics hooks can be set only once in a process, so some cases run a program from the
// directory programs.
func guestCases() []testCase {
	return inArea("guest", []testCase{
		{name: "an operator that imports component-base's metrics", run: componentBaseKeepsHooks},
		{name: "a service without a controller", run: serviceWithoutController,
			why: "without a controller, the first cache sets the provider"},
		{name: "an operator's own queue and clientset", run: clientGoIsMeasured},
		{name: "the cache and the logger of the options", run: failingCacheLogs,
			why: "the cache and the client log to the Logger"},
	})
}

// componentBaseKeepsHooks checks that component-base gets the metrics of client-go (the queue named
// "own", and the requests), and the library those of its queue named "controller".
func componentBaseKeepsHooks(t *testing.T, o *outcome) {
	run := buildProgram(t, "componentbase")

	o.expect(t, "registries", run(), "component-base's has [queue own requests], the library's has [queue controller]")
}

// serviceWithoutController checks who gets client-go's metrics in a program that only has a
// cluster.
func serviceWithoutController(t *testing.T, o *outcome) {
	run := buildProgram(t, "service")
	expectOutput := func(mode string, want any) { o.expect(t, mode, run(mode), want) }

	// The program sets its own provider of queue metrics, before or after it creates the cluster.
	expectOutput("provider", "its provider is used: true")
	expectOutput("late-provider", perLibrary{
		upstream: "its provider is used: true",
		wherry:   "its provider is used: false",
	})

	// It registers its own hook for request metrics.
	expectOutput("register", perLibrary{upstream: "its hook is called: false", wherry: "its hook is called: true"})

	// It sets no hook, and scrapes the library's registry.
	expectOutput("queue", perLibrary{upstream: "status 200 with []", wherry: "status 200 with [workqueue_adds_total]"})
	expectOutput("requests", "status 200 with [rest_client_requests_total]")

	// It scrapes that and the default registry together, without and with ContinueOnError.
	const complete = "status 200 with [go_goroutines rest_client_requests_total]"
	expectOutput("gatherers", perLibrary{upstream: complete, wherry: "status 500 with []"})
	expectOutput("continue", complete)
}

// clientGoIsMeasured checks that the library's registry also covers direct uses of client-go.
func clientGoIsMeasured(t *testing.T, o *outcome) {
	queue := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "of-the-operator"})
	defer queue.ShutDown()

	queue.Add("a")
	// No other case sends OPTIONS. The response does not matter.
	truth.RESTClient().Verb(http.MethodOptions).AbsPath("/version").Do(t.Context())

	o.expect(t, "queue", hasSeries(t, "workqueue_adds_total", "of-the-operator"), true)
	o.expect(t, "request", hasSeries(t, "rest_client_requests_total", http.MethodOptions), true)
}

// failingCacheLogs checks whether the errors of an informer reach the cluster's Logger.
func failingCacheLogs(t *testing.T, o *outcome) {
	const failure = "the cable is cut"
	var requests atomic.Int32
	failingTransport := roundTripper(func(*http.Request) (*http.Response, error) {
		requests.Add(1)
		return nil, errors.New(failure)
	})
	var lines sequence
	c, err := cluster.New(server, func(opts *cluster.Options) {
		opts.Logger = loggerInto(&lines)
		opts.Cache.HTTPClient = &http.Client{Transport: failingTransport}
	})
	must(t, err)
	_, err = c.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{}, cache.BlockUntilSynced(false))
	must(t, err)

	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- c.Start(ctx) }()
	// An attempt is a streamed list and a plain one, so its failure is logged before the third
	// request.
	o.expect(t, "tried again", within(timeout, func() bool { return requests.Load() > 2 }), true)
	stop()
	must(t, <-stopped)

	logged := strings.Contains(lines.String(), failure)
	o.expect(t, "the failure arrives", logged, perLibrary{upstream: false, wherry: true})
}

// buildProgram compiles programs/NAME with the library under test. run runs it against the shared
// API server, and returns its output.
func buildProgram(t *testing.T, name string) (run func(args ...string) string) {
	t.Helper()
	dir := t.TempDir()
	program := filepath.Join(dir, name+".exe")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program)
	if onWherry() {
		mod, modErr := os.ReadFile("../go.mod")
		sum, sumErr := os.ReadFile("../go.sum")
		must(t, errors.Join(modErr, sumErr))
		writeFile(t, dir, "compat.sum", string(sum))
		modfile := writeFile(t, dir, "compat.mod", string(mod)+"\nreplace sigs.k8s.io/controller-runtime => ../../compat\n")
		build.Args = append(build.Args, "-mod=mod", "-modfile="+modfile)
	}
	build.Args = append(build.Args, "./programs/"+name)
	commandOutput(t, build)

	env := append(os.Environ(), "KUBECONFIG="+writeFile(t, dir, "kubeconfig", serverKubeconfig))
	return func(args ...string) string {
		cmd := exec.CommandContext(contextWithTimeout(t), program, args...)
		cmd.Env = env
		return commandOutput(t, cmd)
	}
}

func commandOutput(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

// hasSeries reports whether a metric of the library's registry has a label with this value.
func hasSeries(t *testing.T, name, value string) bool {
	t.Helper()
	families, err := metrics.Registry.Gather()
	must(t, err)
	for _, family := range families {
		for _, series := range family.Metric {
			for _, label := range series.Label {
				if family.GetName() == name && label.GetValue() == value {
					return true
				}
			}
		}
	}
	return false
}
