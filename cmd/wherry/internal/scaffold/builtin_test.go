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
		program, err = tool.Run(t.Context(), filepath.Join(checkout(t).Checkout, "test"), "go", "run", "./envtest/build")
		must(t, err)
	}
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	cmd := exec.CommandContext(t.Context(), program, "--storage=memory", "--exit-on-stdin-eof", "--ready-json", "--kubeconfig="+kubeconfig)
	cmd.Stderr = t.Output()
	_, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	must(t, errors.Join(inErr, outErr, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() }) // the context kills it
	_, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must(t, err)
	return config
}

func TestARealServerHasTheBuiltinKinds(t *testing.T) {
	config := startServer(t)
	client, err := rest.HTTPClientFor(config)
	must(t, err)
	for _, k := range builtins() {
		path := "/apis/" + k.group + "/" + k.Version
		if k.group == "" {
			path = "/api/" + k.Version
		}
		answer, err := client.Get(config.Host + path)
		must(t, err)
		var served metav1.APIResourceList
		must(t, errors.Join(json.NewDecoder(answer.Body).Decode(&served), answer.Body.Close()))
		if !slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool {
			return r.Name == k.Plural && r.Kind == k.Kind && r.Namespaced == k.namespaced && slices.Contains(r.Verbs, "watch")
		}) {
			t.Errorf("%s has no %s resource %s of kind %s that can be watched", path, k.scope(), k.Plural, k.Kind)
		}
	}
}
