// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package rehearsal

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The example runs with config/cert-manager here, so the stand-in for cert-manager is tried too.
func TestWebhooksAnswerAfterTheStopSignal(t *testing.T) {
	t.Setenv("CONFIG", "config/cert-manager")
	m, err := render(t.Context(), example)
	if err != nil {
		t.Fatal(err)
	}
	delay := slices.DeleteFunc(slices.Clone(m.container.Args), func(arg string) bool { return !strings.HasPrefix(arg, "--shutdown-delay=") })
	r, err := start(t.Context(), Options{Dir: example, Args: delay, Log: t.Output()}, m)
	if err != nil {
		t.Fatal(err)
	}
	create := func(name string) {
		site := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "web.example.com/v1alpha1", "kind": "Website", "spec": map[string]any{}}}
		site.SetNamespace("default")
		site.SetName(name)
		err := r.admin.Create(t.Context(), site)
		if html, _, _ := unstructured.NestedString(site.Object, "spec", "html"); err != nil || !strings.Contains(html, name) {
			t.Errorf("%s the stop signal: got %v and the page %q, want the webhook's default", name, err, html)
		}
	}
	create("before")
	stopped := make(chan error)
	go func() { stopped <- r.operator.stop() }()
	time.Sleep(time.Second) // without the delay, the webhook server has stopped by now
	create("after")
	if err := <-stopped; err != nil {
		t.Error(err)
	}
	if err := r.Stop(); err != nil {
		t.Error(err)
	}
}
