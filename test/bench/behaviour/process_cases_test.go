// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// processArea has the cases that change variables of the process. They run one at a time, before
// the others.
const processArea = "process"

// processCases cover global state: how the kubeconfig is found, and who is told about panics.
func processCases() []testCase {
	return inArea(processArea, []testCase{
		{name: "kubeconfig: RecommendedHomeFile", run: recommendedHomeFile},
		{name: "kubeconfig: variables that have no effect", run: ignoredClientGoDefaults},
		{name: "kubeconfig: the flag in two flag sets", run: flagInTwoSets},
		{name: "kubeconfig: the program's own flag in another set", run: ownFlagInSecondSet},
		{name: "kubeconfig: encodings, line ends and letter case", run: kubeconfigEncodings},
		{name: "kubeconfig: none", run: noKubeconfigError},
		{name: "kubeconfig: the type of the error", run: kubeconfigErrorTypes},
		{name: "PanicHandlers: a reconciler", run: reconcilerPanicIsReported},
		{name: "PanicHandlers: a webhook", run: webhookPanicIsReported},
	})
}

// setUntilCleanup sets a variable until the case ends.
func setUntilCleanup[T any](t *testing.T, variable *T, value T) {
	old := *variable
	*variable = value
	t.Cleanup(func() { *variable = old })
}

// fixtureHost is the server in the kubeconfigs of these cases. Nothing connects to it.
const fixtureHost = "https://fixture.invalid"

var fixtureKubeconfig = kubeconfigWithCluster("server: " + fixtureHost)

// kubeconfigWithCluster returns a kubeconfig whose only cluster has this line of YAML.
func kubeconfigWithCluster(line string) string {
	return `apiVersion: v1
kind: Config
current-context: a
clusters:
- name: a
  cluster:
    ` + line + `
contexts:
- name: a
  context:
    cluster: a
`
}

// hideKubeconfigs makes the process look as if it had no kubeconfig and ran outside of a pod. It
// returns the new, empty home directory.
func hideKubeconfigs(t *testing.T) (home string) {
	home = t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("KUBECONFIG", "")
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	setUntilCleanup(t, &clientcmd.RecommendedHomeFile, filepath.Join(home, "absent"))
	return home
}

// configuredHost returns the host that GetConfig finds, or "error".
func configuredHost() string {
	cfg, err := config.GetConfig()
	if err != nil {
		return verdict(err)
	}
	return cfg.Host
}

// recommendedHomeFile checks that this variable of client-go replaces ~/.kube/config, even if its
// file is absent.
func recommendedHomeFile(t *testing.T, o *outcome) {
	home := hideKubeconfigs(t)
	writeFile(t, filepath.Join(home, ".kube"), "config", kubeconfigWithCluster("server: https://real.invalid"))
	o.expect(t, "absent", configuredHost(), "error")

	clientcmd.RecommendedHomeFile = writeFile(t, home, "fixture", fixtureKubeconfig)
	o.expect(t, "present", configuredHost(), fixtureHost)
}

// ignoredClientGoDefaults checks that two other variables of client-go provide no fallback.
func ignoredClientGoDefaults(t *testing.T, o *outcome) {
	home := hideKubeconfigs(t)
	writeFile(t, home, "config", fixtureKubeconfig)
	setUntilCleanup(t, &clientcmd.RecommendedConfigDir, home)
	setUntilCleanup(t, &clientcmd.ClusterDefaults.Server, "https://default.invalid")

	o.expect(t, "host", configuredHost(), "error")
}

// flagInTwoSets checks that the first --kubeconfig still works after a second is registered.
func flagInTwoSets(t *testing.T, o *outcome) {
	home := hideKubeconfigs(t)
	var first, second flag.FlagSet
	config.RegisterFlags(&first)
	config.RegisterFlags(&second)

	must(t, first.Set("kubeconfig", writeFile(t, home, "fixture", fixtureKubeconfig)))
	o.expect(t, "host", configuredHost(), fixtureHost)

	must(t, first.Set("kubeconfig", "")) // resets the global value
}

// ownFlagInSecondSet checks the same if the program has defined the second flag itself.
func ownFlagInSecondSet(t *testing.T, o *outcome) {
	home := hideKubeconfigs(t)
	var first, second flag.FlagSet
	second.String("kubeconfig", "", "")
	config.RegisterFlags(&first)
	config.RegisterFlags(&second)
	defer config.RegisterFlags(new(flag.FlagSet)) // resets the global value

	must(t, first.Set("kubeconfig", writeFile(t, home, "fixture", fixtureKubeconfig)))
	o.expect(t, "host", configuredHost(), fixtureHost)
}

// kubeconfigEncodings checks that files from Windows are read, and that keys are case-sensitive.
func kubeconfigEncodings(t *testing.T, o *outcome) {
	home := hideKubeconfigs(t)
	withCRLF := strings.ReplaceAll(fixtureKubeconfig, "\n", "\r\n")
	for _, test := range []struct{ name, content, want string }{
		{name: "BOM", content: "\ufeff" + fixtureKubeconfig, want: fixtureHost},
		{name: "CRLF", content: withCRLF, want: fixtureHost},
		{name: "UTF-16", content: encodeUTF16(withCRLF), want: fixtureHost},
		{name: "Server", content: kubeconfigWithCluster("Server: " + fixtureHost), want: "error"},
	} {
		t.Setenv("KUBECONFIG", writeFile(t, home, "CONFIG.YAML", test.content))
		o.expect(t, test.name, configuredHost(), test.want)
	}
}

// noKubeconfigError checks the text of the error if there is no configuration.
func noKubeconfigError(t *testing.T, o *outcome) {
	home := hideKubeconfigs(t)
	for _, test := range []struct{ name, path string }{
		{name: "unset", path: ""},
		{name: "absent", path: filepath.Join(home, "absent")},
		{name: "empty", path: writeFile(t, home, "empty", "")},
	} {
		t.Setenv("KUBECONFIG", test.path)
		_, err := config.GetConfig()
		o.expectErrorContains(t, test.name, err, "invalid configuration: no configuration has been provided")
	}
}

// kubeconfigErrorTypes checks that client-go's predicates, which do not unwrap, recognize the
// errors.
func kubeconfigErrorTypes(t *testing.T, o *outcome) {
	const (
		empty      = "clientcmd.errConfigurationInvalid, empty true, invalid true, absent false"
		invalid    = "clientcmd.errConfigurationInvalid, empty false, invalid true, absent false"
		unparsable = "errors.aggregate, empty false, invalid false, absent false"
	)
	home := hideKubeconfigs(t)
	for _, test := range []struct{ name, path, want string }{
		{name: "unset", path: "", want: empty},
		{name: "absent", path: filepath.Join(home, "absent"), want: empty},
		{name: "empty", path: writeFile(t, home, "empty", ""), want: empty},
		{name: "no such context", path: writeFile(t, home, "context", "current-context: absent"), want: invalid},
		{name: "no YAML", path: writeFile(t, home, "garbage", "a: ["), want: unparsable},
	} {
		t.Setenv("KUBECONFIG", test.path)
		_, err := ctrl.GetConfig()

		got := fmt.Sprintf("%T, empty %t, invalid %t, absent %t",
			err, clientcmd.IsEmptyConfig(err), clientcmd.IsConfigurationInvalid(err), os.IsNotExist(err))
		o.expect(t, test.name, got, test.want)
	}
}

// recordPanics adds a handler to apimachinery's PanicHandlers, and returns the values that it gets.
func recordPanics(t *testing.T) *sequence {
	var panics sequence
	record := func(_ context.Context, value any) { panics.add(fmt.Sprint(value)) }
	setUntilCleanup(t, &utilruntime.PanicHandlers, append(slices.Clone(utilruntime.PanicHandlers), record))
	return &panics
}

// reconcilerPanicIsReported checks that a recovered panic reaches the handlers once.
func reconcilerPanicIsReported(t *testing.T, o *outcome) {
	panics := recordPanics(t)
	var calls atomic.Int32
	_, q := startUnmanaged(t, controller.Options{}, func(context.Context, reconcile.Request) (reconcile.Result, error) {
		if calls.Add(1) == 1 {
			panic("broken")
		}
		return reconcile.Result{}, nil
	})

	q.Add(request("a"))
	within(timeout, func() bool { return calls.Load() == 2 }) // the retry follows the report

	o.expect(t, "reported", "["+panics.String()+"]", "[broken]")
}

// webhookPanicIsReported checks the same for an admission handler.
func webhookPanicIsReported(t *testing.T, o *outcome) {
	panics := recordPanics(t)
	hook := handled(func(context.Context, admission.Request) admission.Response { panic("broken") })

	hook.Handle(t.Context(), admission.Request{})

	o.expect(t, "reported", "["+panics.String()+"]", "[broken]")
}
