// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// Rename this function to TestWebsite, so that go test runs it.
func testWebsite(t *testing.T) {
	// Start builds the operator, and runs it in a new cluster until the test ends.
	operator := operatortest.Start(t, operatortest.Options{
		Dir:         "../..", // the directory with the project's Makefile
		FailOnPanic: true,
	})

	// To use the Go type of your kind instead, pass a scheme that has it in Options.Scheme.
	site := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1alpha1",
		"kind":       "Website",
		"metadata":   map[string]any{"namespace": "default", "name": "hello"},
		"spec":       map[string]any{"replicas": int64(2)},
	}}
	if err := operator.Create(t.Context(), site); err != nil {
		t.Fatal(err)
	}
	operator.WaitForCondition(t, site, "Ready")

	var deployment appsv1.Deployment
	if err := operator.Get(t.Context(), client.ObjectKeyFromObject(site), &deployment); err != nil {
		t.Fatal(err)
	}
	if got := deployment.Status.AvailableReplicas; got != 2 {
		t.Errorf("got %d available pods, want 2", got)
	}

	if err := operator.Delete(t.Context(), site); err != nil {
		t.Fatal(err)
	}
	operator.WaitUntilGone(t, site)
}

// This is a complete test file for the directory test/e2e of a project with the kind Website.
func ExampleStart() {
	_ = testWebsite // needs the *testing.T of a test
}
