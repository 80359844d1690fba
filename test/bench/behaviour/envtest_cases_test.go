// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

func envtestCases() []testCase {
	return []testCase{
		{area: processArea, name: "envtest: the values of USE_EXISTING_CLUSTER", run: useExistingClusterValues},
		{area: "envtest", name: "a CRD that is registered as Unstructured", run: installUnstructuredCRD},
		{area: "envtest", name: "a CRD with the strategy Webhook and no webhook", run: installUnconvertibleCRD},
		{area: "envtest", name: "a LocalServingCertDir that is absent or has a key", run: presetCertDir},
	}
}

// useExistingClusterValues checks that only "true", in any letter case, points tests at a real
// cluster.
func useExistingClusterValues(t *testing.T, o *outcome) {
	allowOnlySuiteServer(t)

	const startsServer, usesExisting = "starts a server", "uses the existing cluster"
	for _, test := range []struct{ value, want string }{
		{value: "1", want: startsServer},
		{value: "t", want: startsServer},
		{value: "yes", want: startsServer},
		{value: "false", want: startsServer},
		{value: "true", want: usesExisting},
		{value: "tRUE", want: usesExisting},
	} {
		t.Setenv("USE_EXISTING_CLUSTER", test.value)
		env := &envtest.Environment{}

		_, err := env.Start()

		got := fmt.Sprint(err)
		if err == nil {
			got = usesExisting
			must(t, env.Stop())
		} else if strings.Contains(err.Error(), "unable to start control plane itself") {
			got = startsServer
		}
		o.expect(t, test.value, got, test.want)
	}
}

// allowOnlySuiteServer makes the server of this suite the existing cluster, and makes every other
// server fail to start.
func allowOnlySuiteServer(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "kubeconfig")
	must(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{"a": {Server: server.Host, CertificateAuthorityData: server.CAData}},
		AuthInfos: map[string]*clientcmdapi.AuthInfo{
			"a": {ClientCertificateData: server.CertData, ClientKeyData: server.KeyData, Token: server.BearerToken},
		},
		Contexts:       map[string]*clientcmdapi.Context{"a": {Cluster: "a", AuthInfo: "a"}},
		CurrentContext: "a",
	}, path))
	t.Setenv("KUBECONFIG", path)

	notExecutable := writeFile(t, dir, "empty", "")
	t.Setenv("TMPDIR", dir)
	t.Setenv("WHERRY_APISERVER", "")
	t.Setenv("TEST_ASSET_ETCD", notExecutable)
	t.Setenv("TEST_ASSET_KUBE_APISERVER", notExecutable)
}

// installUnstructuredCRD checks that a kind without a Go type of its own counts as not convertible.
func installUnstructuredCRD(t *testing.T, o *outcome) {
	s := runtime.NewScheme()
	s.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("Untyped"), &unstructured.Unstructured{})

	expectInstalledWithoutConversion(t, o, s, crd("untypeds", "Untyped", "Namespaced"))
}

// installUnconvertibleCRD checks that the strategy is dropped if the scheme cannot convert the
// kind.
func installUnconvertibleCRD(t *testing.T, o *outcome) {
	definition := crd("unhookeds", "Unhooked", "Namespaced")
	must(t, unstructured.SetNestedField(definition.Object, "Webhook", "spec", "conversion", "strategy"))

	expectInstalledWithoutConversion(t, o, runtime.NewScheme(), definition)
}

// expectInstalledWithoutConversion installs a CRD as Environment.Start does, with prepared webhook
// options.
func expectInstalledWithoutConversion(t *testing.T, o *outcome, s *runtime.Scheme, definition *unstructured.Unstructured) {
	path := writeFile(t, t.TempDir(), "a.json", toJSON(t, definition))
	opts := envtest.CRDInstallOptions{Scheme: s, Paths: []string{path}, MaxTime: timeout}
	must(t, opts.WebhookOptions.PrepWithoutInstalling())
	defer func() { must(t, opts.WebhookOptions.Cleanup()) }()

	installed, err := envtest.InstallCRDs(rest.CopyConfig(server), opts)

	o.expect(t, "install", err, "ok")
	for _, got := range installed {
		hasWebhook := got.Spec.Conversion != nil && got.Spec.Conversion.Strategy == "Webhook"
		o.expect(t, "has a conversion webhook", hasWebhook, false)
	}
}

// presetCertDir checks that envtest provides a certificate whatever LocalServingCertDir was, and
// neither overwrites nor deletes a user's key.
func presetCertDir(t *testing.T, o *outcome) {
	absentDir := filepath.Join(t.TempDir(), "absent")
	dirWithKey := t.TempDir()
	keyPath := writeFile(t, dirWithKey, "tls.key", "mine")

	for _, dir := range []string{absentDir, dirWithKey} {
		opts := envtest.WebhookInstallOptions{LocalServingCertDir: dir}
		o.expect(t, "prepare", opts.PrepWithoutInstalling(), "ok")
		_, err := os.Stat(filepath.Join(opts.LocalServingCertDir, "tls.crt"))
		o.expect(t, "certificate", err, "ok")
		o.expect(t, "clean up", opts.Cleanup(), "ok")
	}

	key, err := os.ReadFile(keyPath)
	must(t, err)
	o.expect(t, "the key is kept", string(key) == "mine", true)
}
