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
	"testing"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
)

// guestCases show what the library does to the program around it. client-go's hooks can be set once in a process, and the imports
// decide who is first, so most cases run a program of their own.
func guestCases() []testCase {
	return []testCase{
		{"guest", "an operator that imports component-base's metrics", "", func(t *testing.T, o *outcome) {
			o.note("registries", built(t, "componentbase")())
		}},
		{"guest", "a service without a controller", "without a controller, the first cache sets the provider", func(t *testing.T, o *outcome) {
			run := built(t, "service")
			for _, what := range []string{"provider", "late-provider", "register", "queue", "requests", "gatherers", "continue"} {
				o.note(what, run(what))
			}
		}},
		{"guest", "an operator's own queue and clientset", "", func(t *testing.T, o *outcome) {
			queue := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "of-the-operator"})
			defer queue.ShutDown()
			queue.Add("a")
			// No other case sends OPTIONS. The response does not matter.
			truth.RESTClient().Verb(http.MethodOptions).AbsPath("/version").Do(t.Context())
			o.note("queue", hasSeries(t, "workqueue_adds_total", "of-the-operator"))
			o.note("request", hasSeries(t, "rest_client_requests_total", http.MethodOptions))
		}},
		{"guest", "the cache and the logger of the options", "the cache and the client log to the Logger", failingCacheLogs},
	}
}

// built compiles a program with the library of this test. The function that it returns runs the program and returns its output.
func built(t *testing.T, name string) func(args ...string) string {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, name+".exe")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", binary)
	if library() == "wherry" {
		mod, modErr := os.ReadFile("../go.mod")
		sum, sumErr := os.ReadFile("../go.sum")
		must(t, errors.Join(modErr, sumErr))
		written(t, dir, "compat.sum", string(sum))
		modfile := written(t, dir, "compat.mod", string(mod)+"\nreplace sigs.k8s.io/controller-runtime => ../../compat\n")
		build.Args = append(build.Args, "-mod=mod", "-modfile="+modfile)
	}
	build.Args = append(build.Args, "./programs/"+name)
	output(t, build)
	env := append(os.Environ(), "KUBECONFIG="+written(t, dir, "kubeconfig", serverKubeconfig))
	return func(args ...string) string {
		cmd := exec.CommandContext(soon(t, timeout), binary, args...)
		cmd.Env = env
		return output(t, cmd)
	}
}

func output(t *testing.T, cmd *exec.Cmd) string {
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

// countedFailures fails every request, and counts them.
type countedFailures struct{ *counter }

func (c countedFailures) RoundTrip(*http.Request) (*http.Response, error) {
	c.add("requests")
	return nil, errors.New("the cable is cut")
}

func failingCacheLogs(t *testing.T, o *outcome) {
	var lines sequence
	var sent counter
	c, err := cluster.New(server, func(opts *cluster.Options) {
		opts.Logger = funcr.New(func(_, line string) { lines.add(line) }, funcr.Options{})
		opts.Cache.HTTPClient = &http.Client{Transport: countedFailures{&sent}}
	})
	must(t, err)
	_, err = c.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{}, cache.BlockUntilSynced(false))
	must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- c.Start(ctx) }()
	// An attempt is a streamed list and a plain one. Its failure is reported before the next attempt.
	o.note("tried again", within(timeout, func() bool { return sent.of("requests") > 2 }))
	stop()
	must(t, <-stopped)
	o.note("the failure arrives", strings.Contains(lines.String(), "the cable is cut"))
}
