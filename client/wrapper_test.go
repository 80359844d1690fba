// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// everyWrite calls every method that writes and returns the requests. Apply gets the owner, if it is not empty.
func everyWrite(t *testing.T, s *server, c Client, owner FieldOwner) map[string]sentRequest {
	t.Helper()
	path := "/api/v1/namespaces/a/pods"
	s.respond("POST "+path, protobuf(201, pod("p")))
	for _, sub := range []string{"", "/status", "/eviction"} {
		for _, method := range []string{"PUT ", "PATCH ", "POST "} {
			s.respond(method+path+"/p"+sub, object(200, pod("p")))
		}
	}
	s.respond("DELETE "+path+"/p", object(200, pod("p")))
	s.respond("DELETE "+path, object(200, &corev1.PodList{}))
	obj := func() *corev1.Pod { return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}} }
	config := func() *unstructured.Unstructured {
		u := &unstructured.Unstructured{}
		u.SetAPIVersion("v1")
		u.SetKind("Pod")
		u.SetNamespace("a")
		u.SetName("p")
		return u
	}
	ctx, patch := t.Context(), RawPatch("application/merge-patch+json", []byte(`{}`))
	var applyOpts []ApplyOption
	var subApplyOpts []SubResourceApplyOption
	calls := map[string]func() error{
		"create":        func() error { return c.Create(ctx, obj()) },
		"create own":    func() error { return c.Create(ctx, obj(), FieldOwner("call")) },
		"update":        func() error { return c.Update(ctx, obj()) },
		"patch":         func() error { return c.Patch(ctx, obj(), patch) },
		"apply":         func() error { return c.Apply(ctx, ApplyConfigurationFromUnstructured(config()), applyOpts...) },
		"delete":        func() error { return c.Delete(ctx, obj()) },
		"delete all of": func() error { return c.DeleteAllOf(ctx, obj(), InNamespace("a")) },
		"sub create":    func() error { return c.SubResource("eviction").Create(ctx, obj(), obj()) },
		"sub update":    func() error { return c.Status().Update(ctx, obj()) },
		"sub patch":     func() error { return c.Status().Patch(ctx, obj(), patch) },
		"sub apply": func() error {
			return c.SubResource("status").Apply(ctx, ApplyConfigurationFromUnstructured(config()), subApplyOpts...)
		},
	}
	if owner != "" {
		applyOpts, subApplyOpts = append(applyOpts, owner), append(subApplyOpts, owner)
	}
	sent := map[string]sentRequest{}
	for name, call := range calls {
		if err := call(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		sent[name] = s.lastRequest()
	}
	return sent
}

// A dry-run client makes every write a dry run.
func TestDryRunLayer(t *testing.T) {
	s := newServer(t)
	for name, r := range everyWrite(t, s, NewDryRunClient(s.client(Options{})), "me") {
		inQuery, inBody := strings.Contains(r.query, "dryRun=All"), strings.Contains(string(r.body), `"dryRun":["All"]`)
		if isDelete := r.method == http.MethodDelete; isDelete && !inBody || !isDelete && !inQuery {
			t.Errorf("%s is not a dry run: %s %s", name, r.query, r.body)
		}
	}
	for name, r := range everyWrite(t, s, s.client(Options{DryRun: new(true)}), "me") {
		if !strings.Contains(r.query+string(r.body), "dryRun") {
			t.Errorf("Options.DryRun: %s is not a dry run", name)
		}
	}
}

// Field owner and field validation of a layer are defaults for the calls.
func TestFieldOwnerAndFieldValidationLayers(t *testing.T) {
	s := newServer(t)
	c := WithFieldValidation(WithFieldOwner(s.client(Options{}), "layer"), FieldValidation(metav1.FieldValidationStrict))
	byOptions := s.client(Options{FieldOwner: "layer", FieldValidation: metav1.FieldValidationStrict})
	for _, c := range []Client{c, byOptions} {
		for name, r := range everyWrite(t, s, c, "") {
			if r.method == http.MethodDelete {
				if r.query != "" {
					t.Errorf("%s: %s", name, r.query)
				}
				continue
			}
			owner := "fieldManager=layer"
			if name == "create own" {
				owner = "fieldManager=call"
			}
			if !strings.Contains(r.query, owner) {
				t.Errorf("%s: %s", name, r.query)
			}
			if strict := strings.Contains(r.query, "fieldValidation=Strict"); strict == strings.Contains(name, "apply") {
				t.Errorf("%s: %s", name, r.query)
			}
		}
	}
}

func TestNamespaceLayer(t *testing.T) {
	s := newServer(t)
	c := NewNamespacedClient(s.client(Options{}), "a").(WithWatch)
	s.respond("GET /api/v1/namespaces/a/pods/p", protobuf(200, pod("p")))
	s.respond("GET /api/v1/namespaces/a/pods", object(200, &corev1.PodList{}))
	s.respond("GET /api/v1/nodes", object(200, &corev1.NodeList{}))
	s.respond("GET /api/v1/nodes/n", protobuf(200, &corev1.Node{TypeMeta: metav1.TypeMeta{Kind: "Node", APIVersion: "v1"}, ObjectMeta: metav1.ObjectMeta{Name: "n"}}))
	s.respond("DELETE /api/v1/namespaces/a/pods", object(200, &corev1.PodList{}))
	s.respond("PATCH /api/v1/namespaces/a/pods/p", object(200, pod("p")))
	s.respond("PATCH /api/v1/namespaces/a/pods/p/status", object(200, pod("p")))
	ctx := t.Context()
	bare := func() *corev1.Pod { return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p"}} }
	other := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p", Namespace: "b"}}
	config := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": "p"}}}
	otherConfig := config.DeepCopy()
	otherConfig.SetNamespace("b")
	for name, test := range map[string]struct {
		do   func() error
		path string // empty: refused without a request
	}{
		"get":                      {func() error { return c.Get(ctx, ObjectKey{Name: "p"}, bare()) }, "/api/v1/namespaces/a/pods/p"},
		"get elsewhere":            {func() error { return c.Get(ctx, ObjectKey{Namespace: "b", Name: "p"}, bare()) }, ""},
		"get a node":               {func() error { return c.Get(ctx, ObjectKey{Namespace: "a", Name: "n"}, &corev1.Node{}) }, "/api/v1/nodes/n"},
		"list":                     {func() error { return c.List(ctx, &corev1.PodList{}) }, "/api/v1/namespaces/a/pods"},
		"list elsewhere":           {func() error { return c.List(ctx, &corev1.PodList{}, InNamespace("b")) }, "/api/v1/namespaces/a/pods"},
		"list nodes":               {func() error { return c.List(ctx, &corev1.NodeList{}, InNamespace("a")) }, "/api/v1/nodes"},
		"delete all of":            {func() error { return c.DeleteAllOf(ctx, bare()) }, "/api/v1/namespaces/a/pods"},
		"apply":                    {func() error { return c.Apply(ctx, ApplyConfigurationFromUnstructured(config), FieldOwner("me")) }, "/api/v1/namespaces/a/pods/p"},
		"apply elsewhere":          {func() error { return c.Apply(ctx, ApplyConfigurationFromUnstructured(otherConfig), FieldOwner("me")) }, ""},
		"patch":                    {func() error { return c.Patch(ctx, bare(), Merge) }, "/api/v1/namespaces/a/pods/p"},
		"status":                   {func() error { return c.Status().Patch(ctx, bare(), Merge) }, "/api/v1/namespaces/a/pods/p/status"},
		"create elsewhere":         {func() error { return c.Create(ctx, other) }, ""},
		"update elsewhere":         {func() error { return c.Update(ctx, other) }, ""},
		"delete elsewhere":         {func() error { return c.Delete(ctx, other) }, ""},
		"subresource elsewhere":    {func() error { return c.SubResource("eviction").Create(ctx, other, bare()) }, ""},
		"subresource of elsewhere": {func() error { return c.Status().Update(ctx, other) }, ""},
		"nil":                      {func() error { return c.Create(ctx, (*corev1.Pod)(nil)) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			err := test.do()
			sent := s.takeRequests()
			if test.path == "" {
				if err == nil || len(sent) != 0 {
					t.Errorf("sent %v, %v", sent, err)
				}
				return
			}
			if err != nil || len(sent) != 1 || sent[0].path != test.path {
				t.Errorf("sent %v, %v, want %s", sent, err, test.path)
			}
		})
	}
	if config.GetNamespace() != "a" {
		t.Errorf("the apply configuration has no namespace: %v", config)
	}
}

func TestDryRunOfAClientOverridesThatOfACall(t *testing.T) {
	for dryRun, want := range map[bool]string{false: "", true: "dryRun=[All]"} {
		s, c := newForbiddingClient(t, Options{DryRun: &dryRun})
		err := c.Delete(t.Context(), pod("p"), &DeleteOptions{DryRun: []string{}})
		got := sentOptions(t, s)
		if !apierrors.IsForbidden(err) || got != want {
			t.Errorf("with DryRun %t: sent %q, and got %v", dryRun, got, err)
		}
	}
}

// unknownScopes is a client that works, but cannot tell whether a kind is namespaced.
type unknownScopes struct{ WithWatch }

func (unknownScopes) IsObjectNamespaced(runtime.Object) (bool, error) { return false, errInjected }

func (unknownScopes) RESTMapper() meta.RESTMapper { return &countingMapper{err: errInjected} }

// Otherwise DeleteAllOf would delete in another namespace.
func TestNamespacedClientSendsNothingIfTheScopeIsUnknown(t *testing.T) {
	s, c := newForbiddingClient(t, Options{})
	for name, call := range everyCall(t.Context(), NewNamespacedClient(unknownScopes{c}, "a").(WithWatch), "b") {
		_, err := call()
		if !errors.Is(err, errInjected) || len(s.Requests()) > 0 {
			t.Fatalf("%s: sent %v, and got %v", name, s.Requests(), err)
		}
	}
}

func TestNamespacedClientSetsTheNamespaceOnlyOfNamespacedKinds(t *testing.T) {
	s, plain := newForbiddingClient(t, Options{})
	c := NewNamespacedClient(plain, "a")
	for kind, namespace := range map[string]string{"Pod": `,"namespace":"a"`, "Node": ""} {
		s.Forget()
		head := `{"apiVersion":"v1","kind":"` + kind + `","spec":{"a":1},"metadata":{"name":"p"`
		for i, err := range []error{
			c.Create(t.Context(), &unstructured.Unstructured{Object: exact(t, []byte(head+"}}"))}),
			c.Apply(t.Context(), newConfig(t, head+"}}")),
			c.Apply(t.Context(), newUnstructuredConfig(t, head+"}}")),
		} {
			if !apierrors.IsForbidden(err) {
				t.Fatal(err)
			}
			wantJSON(t, "the request", s.Requests()[i].Body, head+namespace+"}}")
		}
	}
	err := NewNamespacedClient(plain, "b").Delete(t.Context(), pod("p"))
	if want := "namespace a of the object p does not match the namespace b on the client"; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// mockClient is a test double that panics on calls that it does not expect.
type mockClient struct {
	Client
	calls []string
}

type mockSubResource struct{ SubResourceClient }

func (mockSubResource) Get(context.Context, Object, Object, ...SubResourceGetOption) error {
	return errInjected
}

func (*mockClient) IsObjectNamespaced(runtime.Object) (bool, error) { return true, nil }

func (m *mockClient) Status() SubResourceWriter {
	m.calls = append(m.calls, "Status")
	return struct{ SubResourceWriter }{}
}

func (m *mockClient) SubResource(name string) SubResourceClient {
	m.calls = append(m.calls, "SubResource "+name)
	return mockSubResource{}
}

func TestWrappersCallWhatTestDoublesExpect(t *testing.T) {
	mock := &mockClient{}
	for c, want := range map[Client][]string{
		NewDryRunClient(mock):             {"SubResource status", "SubResource scale"},
		NewNamespacedClient(mock, "a"):    {"SubResource status", "SubResource scale"},
		WithFieldOwner(mock, "me"):        {"Status", "SubResource status", "SubResource scale"},
		WithFieldValidation(mock, "Warn"): {"Status", "SubResource status", "SubResource scale"},
	} {
		mock.calls = nil
		statusErr := c.Status().(SubResourceReader).Get(t.Context(), pod("p"), pod("p"))
		scaleErr := c.SubResource("scale").Get(t.Context(), pod("p"), pod("p"))
		if !errors.Is(statusErr, errInjected) || !errors.Is(scaleErr, errInjected) || !slices.Equal(mock.calls, want) {
			t.Errorf("got %v and %v after %q, want %q", statusErr, scaleErr, mock.calls, want)
		}
		_, err := c.(WithWatch).Watch(t.Context(), &corev1.PodList{})
		if !strings.Contains(fmt.Sprint(err), "does not support watches") {
			t.Errorf("a watch: got %v", err)
		}
	}
}
