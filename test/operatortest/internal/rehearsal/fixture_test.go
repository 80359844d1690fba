// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// exampleDir is the project that this package's tests run. Its operator creates a Deployment and a
// Service for each Website, and its webhook gives a Website a default page.
const exampleDir = "../../../../examples/operator"

// addMarkersHeading is the first line of the advice to add RBAC markers.
const addMarkersHeading = "The operator's role is missing permissions. " +
	"Add these markers to your controllers, and run make test again:"

// renderExample returns the example's manifests as YAML.
func renderExample(t *testing.T) string {
	t.Helper()
	rendered, err := process.Output(t.Context(), exampleDir, "make", "--silent", "--no-print-directory", "render")
	harness.Must(t, err)
	return string(rendered)
}

// replaceOnce replaces the first occurrence of from, which must exist.
func replaceOnce(t *testing.T, rendered, from, to string) string {
	t.Helper()
	if !strings.Contains(rendered, from) {
		t.Fatalf("the manifests lack %q", from)
	}
	return strings.Replace(rendered, from, to, 1)
}

func mustParse(t *testing.T, rendered string) *project.Project {
	t.Helper()
	parsed, err := project.Parse(exampleDir, []byte(rendered))
	harness.Must(t, err)
	return parsed
}

// startExample starts a cluster with the given manifests, and the example's operator with args. The
// caller must stop it.
func startExample(t *testing.T, rendered string, args ...string) *Rehearsal {
	t.Helper()
	options := Options{Dir: exampleDir, Args: args, Log: t.Output()}
	rehearsal, err := start(t.Context(), options, mustParse(t, rendered))
	harness.Must(t, err)
	return rehearsal
}

// noDataDir selects a cluster that keeps no data, as in make test.
const noDataDir = ""

// tryToStart returns the error from starting the example. If there is none, it stops the example.
func tryToStart(t *testing.T, p *project.Project, dataDir string) error {
	t.Helper()
	rehearsal, err := start(t.Context(), Options{Dir: exampleDir, DataDir: dataDir, Log: t.Output()}, p)
	if err == nil {
		harness.Must(t, rehearsal.Stop())
	}
	return err
}

// stopAndExpectAdvice checks that Stop reports exactly this advice, and no other failure.
func stopAndExpectAdvice(t *testing.T, rehearsal *Rehearsal, want string) {
	t.Helper()
	err := rehearsal.Stop()
	incomplete, ok := errors.AsType[*Incomplete](err)
	if !ok {
		t.Fatalf("Stop returned %v, want an *Incomplete", err)
	}
	expect.ErrorIs(t, "other failure", incomplete.Other, nil)
	expect.Equal(t, "advice", incomplete.Missing.String(), want)
}

// retryUntilSuccess calls attempt until it returns nil, and ends the test if it never does.
func retryUntilSuccess(t *testing.T, rehearsal *Rehearsal, attempt func(context.Context) error) {
	t.Helper()
	harness.Must(t, rehearsal.Wait(t.Context(), attempt))
}

// wantErrorWith checks that err contains each of parts.
func wantErrorWith(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		expect.Contains(t, "error", fmt.Sprint(err), part)
	}
}

func newClient(t *testing.T, config *rest.Config) client.Client {
	t.Helper()
	c, err := client.New(config, client.Options{})
	harness.Must(t, err)
	return c
}

// newOperatorClient returns a client that acts as the operator's ServiceAccount.
func newOperatorClient(t *testing.T, rehearsal *Rehearsal) client.Client {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(rehearsal.tempDir, "kubeconfig"))
	harness.Must(t, err)
	return newClient(t, config)
}

func website(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1alpha1", "kind": "Website", "spec": map[string]any{},
		"metadata": map[string]any{"namespace": "default", "name": name},
	}}
}

// wantWebhookToDefaultNewWebsite creates a Website, and checks that it gets the default page, which
// contains its name.
func wantWebhookToDefaultNewWebsite(t *testing.T, rehearsal *Rehearsal, name string) {
	t.Helper()
	site := website(name)
	expect.ErrorIs(t, "create Website "+name, rehearsal.admin.Create(t.Context(), site), nil)
	html, _, _ := unstructured.NestedString(site.Object, "spec", "html")
	expect.Contains(t, "page of Website "+name, html, name)
}

// notStarted returns a rehearsal of an empty project, without a cluster or an operator.
func notStarted(t *testing.T, options Options) *Rehearsal {
	t.Helper()
	options.Log = io.Discard
	rehearsal, err := newRehearsal(options, &project.Project{})
	harness.Must(t, err)
	t.Cleanup(func() { harness.Must(t, os.RemoveAll(rehearsal.tempDir)) })
	harness.Must(t, rehearsal.install(t.Context()))
	return rehearsal
}
