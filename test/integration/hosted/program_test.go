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
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestProgram builds and runs the example. Its sample.yaml must become ready, and can be deleted
// again. The test is not parallel, because the program watches all namespaces.
func TestProgram(t *testing.T) {
	startProgram(t)
	// This fixture starts nothing. It only names the objects of sample.yaml, to wait for them.
	f := &fixture{T: t}
	f.credentials, f.db = newCredentialsAndDatabase("default")

	objects := createSample(t)
	f.awaitReadyReason("Reconciled")

	for _, obj := range objects {
		harness.Must(t, live.Delete(t.Context(), obj))
	}
	f.awaitGone(f.db)
	f.awaitGone(f.credentials)
}

// startProgram builds the example, and runs it until the test ends. It must then exit cleanly.
func startProgram(t *testing.T) {
	t.Helper()
	const mainPackage = "github.com/wherry-dev/wherry/examples/hosted"
	program := filepath.Join(t.TempDir(), "hosted")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, mainPackage)
	build.Stderr = t.Output()
	harness.Must(t, build.Run())

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	harness.Must(t, os.WriteFile(kubeconfig, cluster.KubeConfig, 0o600))

	operator := exec.Command(program)
	operator.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig)
	operator.Stderr = t.Output()
	harness.Must(t, operator.Start())
	t.Cleanup(func() { harness.Must(t, operator.Process.Signal(os.Interrupt), operator.Wait()) })
}

// createSample creates the objects of sample.yaml, which must have no unknown fields.
func createSample(t *testing.T) []client.Object {
	t.Helper()
	documents, err := manifest.Read(exampleDir + "/sample.yaml")
	harness.Must(t, err)

	var objects []client.Object
	for _, document := range documents {
		obj := &unstructured.Unstructured{}
		harness.Must(t, document.Into(obj))
		obj.SetNamespace("default")
		harness.Must(t, live.Create(t.Context(), obj, client.FieldValidation("Strict")))
		objects = append(objects, obj)
	}
	return objects
}
