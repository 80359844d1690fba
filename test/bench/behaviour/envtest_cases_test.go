// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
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

// envtestOnlySuiteServer makes the server of this suite the existing cluster, and every other server fail to start.
func envtestOnlySuiteServer(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "kubeconfig")
	must(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"a": {Server: server.Host, CertificateAuthorityData: server.CAData}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"a": {ClientCertificateData: server.CertData, ClientKeyData: server.KeyData, Token: server.BearerToken}},
		Contexts:       map[string]*clientcmdapi.Context{"a": {Cluster: "a", AuthInfo: "a"}},
		CurrentContext: "a",
	}, file))
	noProgram := written(t, dir, "empty", "")
	for name, value := range map[string]string{
		"KUBECONFIG": file, "TMPDIR": dir, "WHERRY_APISERVER": "", "TEST_ASSET_ETCD": noProgram, "TEST_ASSET_KUBE_APISERVER": noProgram,
	} {
		t.Setenv(name, value)
	}
}

// envtestInstall installs a CRD as Environment.Start does, with webhooks that are prepared.
func envtestInstall(t *testing.T, o *outcome, s *runtime.Scheme, definition *unstructured.Unstructured) {
	data, err := definition.MarshalJSON()
	must(t, err)
	opts := envtest.CRDInstallOptions{Scheme: s, Paths: []string{written(t, t.TempDir(), "a.json", string(data))}, MaxTime: timeout}
	must(t, opts.WebhookOptions.PrepWithoutInstalling())
	defer func() { must(t, opts.WebhookOptions.Cleanup()) }()
	installed, err := envtest.InstallCRDs(rest.CopyConfig(server), opts)
	o.note("install", err)
	for _, d := range installed {
		o.note("has a conversion webhook", d.Spec.Conversion != nil && d.Spec.Conversion.Strategy == "Webhook")
	}
}

func envtestCases() []testCase {
	return []testCase{
		{processArea, "envtest: the values of USE_EXISTING_CLUSTER", "", func(t *testing.T, o *outcome) {
			envtestOnlySuiteServer(t)
			for _, value := range []string{"1", "t", "yes", "false", "true", "tRUE"} {
				t.Setenv("USE_EXISTING_CLUSTER", value)
				env := &envtest.Environment{}
				switch _, err := env.Start(); {
				case err == nil:
					o.note(value, "uses the existing cluster")
					must(t, env.Stop())
				case strings.Contains(err.Error(), "unable to start control plane itself"):
					o.note(value, "starts a server")
				default:
					o.note(value, err)
				}
			}
		}},
		{"envtest", "a CRD that is registered as Unstructured", "", func(t *testing.T, o *outcome) {
			s := runtime.NewScheme()
			s.AddKnownTypeWithName(widgetKind.GroupVersion().WithKind("Untyped"), &unstructured.Unstructured{})
			envtestInstall(t, o, s, crd("untypeds", "Untyped", "Namespaced"))
		}},
		{"envtest", "a CRD with the strategy Webhook and no webhook", "", func(t *testing.T, o *outcome) {
			definition := crd("unhookeds", "Unhooked", "Namespaced")
			must(t, unstructured.SetNestedField(definition.Object, "Webhook", "spec", "conversion", "strategy"))
			envtestInstall(t, o, runtime.NewScheme(), definition)
		}},
		{"envtest", "a LocalServingCertDir that is absent or has a key", "", func(t *testing.T, o *outcome) {
			key := written(t, t.TempDir(), "tls.key", "mine")
			for _, dir := range []string{filepath.Join(t.TempDir(), "absent"), filepath.Dir(key)} {
				opts := envtest.WebhookInstallOptions{LocalServingCertDir: dir}
				o.note("prepare", opts.PrepWithoutInstalling())
				_, err := os.Stat(filepath.Join(opts.LocalServingCertDir, "tls.crt"))
				o.note("certificate", err)
				o.note("clean up", opts.Cleanup())
			}
			content, err := os.ReadFile(key)
			o.note("the key is kept", err == nil && string(content) == "mine")
		}},
	}
}
