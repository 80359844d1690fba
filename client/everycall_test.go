// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client/servertest"
)

// This file has the helpers for tests that check one rule against every method of the client.

// Groups of client methods, named by their keys in the result of everyCall.
var (
	readMethods            = []string{"Get", "SubGet", "List", "Watch"}
	collectionMethods      = []string{"List", "Watch", "DeleteAllOf"}
	deleteMethods          = []string{"Delete", "DeleteAllOf"}
	applyMethods           = []string{"Apply", "SubApply"}
	fieldValidationMethods = []string{"Create", "Update", "Patch", "SubCreate", "SubUpdate", "SubPatch"}
	writeMethods           = slices.Concat(fieldValidationMethods, applyMethods, deleteMethods)
)

// An optionCall calls one client method. Its options are untyped, because each method has its own
// option interface. If an option does not implement that, the call returns false and sends nothing.
type optionCall func(options ...any) (accepted bool, err error)

// newOptionCall adapts a function with typed options. It passes defaults before any other options.
func newOptionCall[Option any](call func(...Option) error, defaults ...Option) optionCall {
	return func(options ...any) (bool, error) {
		typed := slices.Clone(defaults)
		for _, untyped := range options {
			option, ok := untyped.(Option)
			if !ok {
				return false, nil
			}
			typed = append(typed, option)
		}
		return true, call(typed...)
	}
}

// everyCall maps the name of each method of c to a function that calls it for the Pod "p" in
// namespace. Names that start with "Sub" are the methods of the status subresource.
func everyCall(ctx context.Context, c WithWatch, namespace string) map[string]optionCall {
	// A response overwrites the object, so each call gets a new one.
	obj := func() *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "p"}}
	}
	config := func() runtime.ApplyConfiguration {
		return ApplyConfigurationFromUnstructured(&unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1",
			"kind":       "Pod",
			"metadata":   map[string]any{"namespace": namespace, "name": "p"},
		}})
	}
	key := ObjectKeyFromObject(obj())
	sub := c.SubResource("status")

	listPods := func(o ...ListOption) error { return c.List(ctx, &corev1.PodList{}, o...) }
	deletePods := func(o ...DeleteAllOfOption) error { return c.DeleteAllOf(ctx, obj(), o...) }
	watchPods := func(o ...ListOption) error {
		_, err := c.Watch(ctx, &corev1.PodList{}, o...)
		return err
	}

	return map[string]optionCall{
		"Get":    newOptionCall(func(o ...GetOption) error { return c.Get(ctx, key, obj(), o...) }),
		"Create": newOptionCall(func(o ...CreateOption) error { return c.Create(ctx, obj(), o...) }),
		"Update": newOptionCall(func(o ...UpdateOption) error { return c.Update(ctx, obj(), o...) }),
		"Patch":  newOptionCall(func(o ...PatchOption) error { return c.Patch(ctx, obj(), Merge, o...) }),
		"Apply":  newOptionCall(func(o ...ApplyOption) error { return c.Apply(ctx, config(), o...) }),
		"Delete": newOptionCall(func(o ...DeleteOption) error { return c.Delete(ctx, obj(), o...) }),

		"List":        newOptionCall[ListOption](listPods, InNamespace(namespace)),
		"Watch":       newOptionCall[ListOption](watchPods, InNamespace(namespace)),
		"DeleteAllOf": newOptionCall[DeleteAllOfOption](deletePods, InNamespace(namespace)),

		"SubGet":    newOptionCall(func(o ...SubResourceGetOption) error { return sub.Get(ctx, obj(), obj(), o...) }),
		"SubCreate": newOptionCall(func(o ...SubResourceCreateOption) error { return sub.Create(ctx, obj(), obj(), o...) }),
		"SubUpdate": newOptionCall(func(o ...SubResourceUpdateOption) error { return sub.Update(ctx, obj(), o...) }),
		"SubPatch":  newOptionCall(func(o ...SubResourcePatchOption) error { return sub.Patch(ctx, obj(), Merge, o...) }),
		"SubApply":  newOptionCall(func(o ...SubResourceApplyOption) error { return sub.Apply(ctx, config(), o...) }),
	}
}

// serveFunc is what a servertest.Hook calls to get the server's normal response.
type serveFunc = func() (*http.Response, error)

// newForbiddingClient returns a client whose server records each request, and responds Forbidden.
// That suits every method, and proves that the request has reached the server.
func newForbiddingClient(t *testing.T, options Options) (*servertest.Server, WithWatch) {
	server := servertest.New()
	server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
		return nil, servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "only recorded")
	})

	options.Mapper = server.Mapper() // avoids discovery requests
	c, err := NewWithWatch(server.Config(), options)
	noError(t, err)
	return server, c
}

// sentOptions returns the options of the only request since the last call, sorted by name, as in
// "continue=[next] limit=[5]". It includes the namespace, unless that is the usual one, "a".
func sentOptions(t *testing.T, server *servertest.Server) string {
	t.Helper()
	requireLen(t, "requests", server.Requests(), 1)
	req := server.Requests()[0]
	server.Forget()

	options := map[string]any{}
	if req.Verb == http.MethodDelete { // has its options in the body
		noError(t, json.Unmarshal(req.Body, &options))
	}
	for name, values := range req.Query {
		options[name] = values
	}
	if req.Namespace != "a" {
		options["namespace"] = req.Namespace
	}
	for _, notAnOption := range []string{"kind", "apiVersion", "watch"} {
		delete(options, notAnOption)
	}

	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(options)) {
		pairs = append(pairs, fmt.Sprintf("%s=%v", name, options[name]))
	}
	return strings.Join(pairs, " ")
}

// wantReason checks that err is an API error with the given reason.
func wantReason(t *testing.T, what string, err error, want metav1.StatusReason) {
	t.Helper()
	if apierrors.ReasonForError(err) != want {
		t.Errorf("%s: got error %v, want %s", what, err, want)
	}
}

// requireLen stops the test unless got has the wanted length.
func requireLen[T any](t *testing.T, what string, got []T, want int) {
	t.Helper()
	if len(got) != want {
		t.Fatalf("%s: got %d, want %d: %+v", what, len(got), want, got)
	}
}
