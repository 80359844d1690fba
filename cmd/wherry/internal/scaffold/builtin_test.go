// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// startServer runs the embedded API server until the test ends.
func startServer(t *testing.T) *rest.Config {
	t.Helper()
	program := os.Getenv("WHERRY_APISERVER")
	if program == "" {
		var err error
		program, err = tool.Run(t.Context(), filepath.Join(thisCheckout(t).Checkout, "test"), "go", "run", "./envtest/build")
		must(t, err)
	}

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	cmd := exec.CommandContext(t.Context(), program,
		"--storage=memory", "--exit-on-stdin-eof", "--ready-json", "--kubeconfig="+kubeconfig)
	cmd.Stderr = t.Output()
	_, inErr := cmd.StdinPipe() // stays open while the test runs
	out, outErr := cmd.StdoutPipe()
	must(t, errors.Join(inErr, outErr, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() }) // the context kills it

	// The server prints one line when it is ready.
	_, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must(t, err)
	return config
}

// The table of built-in kinds is maintained by hand. A real API server must serve each of them with
// the same plural and scope, and allow a controller to watch it.
func TestARealServerHasTheBuiltinKinds(t *testing.T) {
	config := startServer(t)
	for _, want := range builtins() {
		t.Run(want.Kind, func(t *testing.T) {
			got := discoverResource(t, config, want.group, want.Version, want.Plural)

			if got.Kind != want.Kind {
				t.Errorf("Kind = %s, want %s", got.Kind, want.Kind)
			}
			if got.Namespaced != want.namespaced {
				t.Errorf("Namespaced = %t, want %t (%s)", got.Namespaced, want.namespaced, want.scope())
			}
			if !slices.Contains(got.Verbs, "watch") {
				t.Errorf("Verbs = %v, want them to include watch", got.Verbs)
			}
		})
	}
}

// discoverResource returns the server's discovery entry for a resource, which must exist.
func discoverResource(t *testing.T, config *rest.Config, group, version, plural string) metav1.APIResource {
	t.Helper()
	path := "/apis/" + group + "/" + version
	if group == "" {
		path = "/api/" + version
	}
	client, err := rest.HTTPClientFor(config)
	must(t, err)

	response, err := client.Get(config.Host + path)
	must(t, err)
	var list metav1.APIResourceList
	must(t, errors.Join(json.NewDecoder(response.Body).Decode(&list), response.Body.Close()))

	i := slices.IndexFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == plural })
	if i < 0 {
		t.Fatalf("%s has no resource %s", path, plural)
	}
	return list.APIResources[i]
}
