// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// customHandler stands in for a handler that a user has written.
type customHandler struct{ handler.EventHandler }

// The deprecated Inline reports whether a handler can neither block nor panic. That is true only of
// the built-in handlers, and only if they call no function that the user has provided.
func TestInline(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	forObject := &handler.EnqueueRequestForObject{}
	forOwner := handler.EnqueueRequestForOwner(scheme, meta.NewDefaultRESTMapper(nil), &corev1.Node{})
	mapFunc := func(context.Context, client.Object) []reconcile.Request { return nil }
	withLowPriority := handler.WithLowPriorityWhenUnchanged[client.Object, reconcile.Request]

	cases := map[string]struct {
		handler handler.EventHandler
		want    bool
	}{
		"EnqueueRequestForObject":  {handler: forObject, want: true},
		"EnqueueRequestForOwner":   {handler: forOwner, want: true},
		"wrapped built-in handler": {handler: withLowPriority(forObject), want: true},
		"empty Funcs":              {handler: handler.Funcs{}, want: true},

		// Any function counts as user code, even a method of a built-in handler.
		"CreateFunc":   {handler: handler.Funcs{CreateFunc: forObject.Create}, want: false},
		"UpdateFunc":   {handler: handler.Funcs{UpdateFunc: forObject.Update}, want: false},
		"DeleteFunc":   {handler: handler.Funcs{DeleteFunc: forObject.Delete}, want: false},
		"GenericFunc":  {handler: handler.Funcs{GenericFunc: forObject.Generic}, want: false},
		"map function": {handler: handler.EnqueueRequestsFromMapFunc(mapFunc), want: false},

		"custom handler":         {handler: customHandler{}, want: false},
		"wrapped custom handler": {handler: withLowPriority(customHandler{}), want: false},
		"nil":                    {handler: nil, want: false},
	}
	for name, tc := range cases {
		if got := handler.Inline(tc.handler); got != tc.want {
			t.Errorf("%s: Inline returned %t, want %t", name, got, tc.want)
		}
	}
}
