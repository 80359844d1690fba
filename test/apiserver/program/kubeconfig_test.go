// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// The server starts on a kubeconfig that kubectl config set-context has rewritten, and keeps the
// chosen namespace.
func TestKubeconfigKeepsItsNamespace(t *testing.T) {
	const namespace = "123" // a number in YAML, unless it is quoted
	file := filepath.Join(t.TempDir(), "kubeconfig")
	start(t, "--storage=memory", "--kubeconfig", file).stop(t)
	config, err := clientcmd.LoadFromFile(file)
	must(t, err)
	config.Contexts["wherry"].Namespace = namespace
	must(t, clientcmd.WriteToFile(*config, file))

	for _, restart := range []string{"first restart", "second restart"} {
		p := start(t, "--storage=memory", "--kubeconfig", file)
		p.stop(t)

		config, err := clientcmd.LoadFromFile(file)
		must(t, err)
		if got := config.Contexts["wherry"].Namespace; got != namespace {
			t.Errorf("%s: got the namespace %q, want %q", restart, got, namespace)
		}
		if got := config.Clusters["wherry"].Server; got != p.URL {
			t.Errorf("%s: got the server %s, want %s", restart, got, p.URL)
		}
		if strings.Contains(p.Kubeconfig, "namespace:") {
			t.Errorf("%s: the ready line has a namespace, want none:\n%s", restart, p.Kubeconfig)
		}
	}
}

// A kubeconfig to which the user has added an entry is no longer the server's to overwrite.
func TestKubeconfigWithOtherEntriesIsRefused(t *testing.T) {
	for name, add := range map[string]func(*api.Config){
		"cluster": func(c *api.Config) { c.Clusters["other"] = api.NewCluster() },
		"user":    func(c *api.Config) { c.AuthInfos["other"] = api.NewAuthInfo() },
		"context": func(c *api.Config) { c.Contexts["other"] = api.NewContext() },
	} {
		t.Run(name, func(t *testing.T) {
			config := api.NewConfig()
			config.Clusters["wherry"] = api.NewCluster()
			config.AuthInfos["wherry-admin"] = api.NewAuthInfo()
			config.Contexts["wherry"] = api.NewContext()
			add(config)
			content, err := clientcmd.Write(*config)
			must(t, err)
			file := filepath.Join(t.TempDir(), "kubeconfig")
			must(t, os.WriteFile(file, content, 0o600))

			refused(t, 1, []string{"--storage=memory", "--exit-on-stdin-eof", "--kubeconfig", file}, file, "not written by")

			wantFileContent(t, file, string(content))
		})
	}
}

// A file that cannot be read may be somebody else's.
func TestUnreadableKubeconfigIsRefused(t *testing.T) {
	for name, create := range map[string]func(file string) error{
		"no permission": func(file string) error { return os.WriteFile(file, []byte("other"), 0) },
		// Not even root can read this one.
		"link to itself": func(file string) error { return os.Symlink(file, file) },
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "kubeconfig")
			must(t, create(file))

			refused(t, 1, []string{"--storage=memory", "--kubeconfig", file, "exec", "--", "true"}, file, "move it away")
		})
	}
}

// The command of exec inherits no variable that wins over its kubeconfig, but keeps similar ones.
func TestCommandFindsNoOtherCluster(t *testing.T) {
	withheld := []string{
		"KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT",
		"HELM_KUBEAPISERVER", "HELM_KUBEASGROUPS", "HELM_KUBEASUSER", "HELM_KUBECAFILE", "HELM_KUBECONTEXT",
		"HELM_KUBEINSECURE_SKIP_TLS_VERIFY", "HELM_KUBETLS_SERVER_NAME", "HELM_KUBETOKEN",
	}
	for _, name := range append(withheld, "HELM_KUBE_VERSION") {
		t.Setenv(name, "127.0.0.1")
	}

	got := runSuccessfully(t, "--storage=memory", "exec", "--", "sh", "-c", "env | cut -d= -f1")

	wantContains(t, "inherited variables", got, "HELM_KUBE_VERSION\n")
	for _, name := range withheld {
		if strings.Contains("\n"+got, "\n"+name+"\n") {
			t.Errorf("the command has inherited %s, want it unset", name)
		}
	}
}
