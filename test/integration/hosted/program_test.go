// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/manifest"
)

// TestProgram does what the comment of the command says. It is not parallel, because the program watches all namespaces.
func TestProgram(t *testing.T) {
	program, kubeconfig := filepath.Join(t.TempDir(), "hosted"), filepath.Join(t.TempDir(), "kubeconfig")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, "github.com/wherry-dev/wherry/examples/hosted")
	build.Stderr = t.Output()
	must(t, build.Run(), os.WriteFile(kubeconfig, cluster.KubeConfig, 0o600))
	operator := exec.Command(program)
	operator.Env, operator.Stderr = append(os.Environ(), "KUBECONFIG="+kubeconfig), t.Output()
	must(t, operator.Start())
	defer func() { must(t, operator.Process.Signal(os.Interrupt), operator.Wait()) }()

	documents, err := manifest.Read(example + "/sample.yaml")
	must(t, err)
	var objects []client.Object
	for _, document := range documents {
		obj := &unstructured.Unstructured{}
		must(t, document.Into(obj))
		obj.SetNamespace("default")
		must(t, live.Create(t.Context(), obj, client.FieldValidation("Strict")))
		objects = append(objects, obj)
	}
	w := &world{T: t}
	w.credentials, w.db = samples("default")
	w.await(healthy)
	for _, obj := range objects {
		must(t, live.Delete(t.Context(), obj))
	}
	w.awaitGone(w.db)
	w.awaitGone(w.credentials)
}
