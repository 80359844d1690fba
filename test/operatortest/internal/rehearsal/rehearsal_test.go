// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const example = "../../../../examples/operator"

// TestMistakesInManifests breaks one thing each in what the example ships.
func TestMistakesInManifests(t *testing.T) {
	rendered, err := output(t.Context(), example, "make", "--silent", "--no-print-directory", "render")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, right, wrong, want string }{
		{"configuration renamed", "name: operator-validation", "name: other", "ValidatingWebhookConfiguration other has no caBundle"},
		{"unknown flag", "--leader-elect", "--lead", "the operator exited unexpectedly (exit status 2)"},
		{"Service renamed", "\n  name: operator-webhook-service", "\n  name: other", "calls the Service operator-system/operator-webhook-service, which is missing"},
		{"no operator", " name: manager\n", " name: other\n", `container "manager"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if !strings.Contains(string(rendered), c.right) {
				t.Fatalf("the manifests lack %q", c.right)
			}
			if err := firstFailure(t, strings.Replace(string(rendered), c.right, c.wrong, 1)); !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

// firstFailure runs the example with one Website until something fails.
func firstFailure(t *testing.T, text string) (err error) {
	m, err := parse([]byte("---\n# an empty document\n---\n" + text))
	if err != nil {
		return err
	}
	r, err := start(t.Context(), Options{Dir: example, Log: t.Output()}, m)
	if err != nil {
		return err
	}
	defer func() {
		if stopped := r.Stop(); !errors.Is(stopped, err) {
			t.Errorf("Stop returns %v, want the failure", stopped)
		}
	}()
	if err := r.admin.Create(t.Context(), &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1alpha1", "kind": "Website", "metadata": map[string]any{"namespace": "default", "name": "a"}, "spec": map[string]any{},
	}}); err != nil {
		return err
	}
	return r.Wait(t.Context(), func(context.Context) error { return errors.New("nothing has failed") })
}

func TestWaitsForEveryController(t *testing.T) {
	var scrapes atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		workers := "0"
		if r.URL.Path == "/metrics" && scrapes.Add(1) >= 3 {
			workers = "10"
		}
		const name = "controller_runtime_max_concurrent_reconciles"
		_, _ = io.WriteString(w, name+"{controller=\"a\"} 1\n"+name+"{controller=\"b\"} "+workers+"\n")
	}))
	defer server.Close()
	r := &Rehearsal{manifests: &manifests{}, healthy: t.Context()}
	_, r.ports.probes, _ = net.SplitHostPort(server.Listener.Addr().String())
	r.ports.metrics = r.ports.probes
	if err := r.waitForOperator(t.Context()); err != nil || scrapes.Load() != 3 {
		t.Errorf("got %v after %d scrapes, want nil after 3", err, scrapes.Load())
	}
}

func TestCommandLine(t *testing.T) {
	t.Setenv("TOKEN", "mine")
	r := &Rehearsal{options: Options{Log: io.Discard}, manifests: &manifests{namespace: "own", container: corev1.Container{
		Args: []string{"--at=$(HOST)", "$$(HOST)", "$(OTHER)"},
		Env: []corev1.EnvVar{
			{Name: "NS", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.namespace"}}},
			{Name: "HOST", Value: "db.$(NS)"},
			{Name: "TOKEN", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{}}},
		},
	}}}
	want := []string{"--at=db.own", "$(HOST)", "$(OTHER)", "NS=own", "HOST=db.own", "TOKEN=mine"}
	if got := slices.Concat(r.commandLine()); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
