// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestCheckConditions(t *testing.T) {
	stored := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", Generation: 2}}
	stored.Status.Conditions = []metav1.Condition{
		{Type: "A", Reason: "Old", ObservedGeneration: 1}, {Type: "B", Reason: "Current", ObservedGeneration: 2}, {Type: "C", Reason: "Timeless"},
	}
	c := fake.NewClientBuilder().WithObjects(stored).Build()
	wants := map[string]string{"Old": "web lacks it in generation 2", "None": "Current", "Current": "<nil>", "Timeless": "<nil>"}
	for reason, want := range wants {
		obj := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}}
		wantError(t, checkConditions(t.Context(), c, obj, "lacks it", func(c metav1.Condition) bool { return c.Reason == reason }), want)
	}
}

func TestCheckGone(t *testing.T) {
	ctx := t.Context()
	obj := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", UID: "1", Finalizers: []string{"example.com/dns"}}}
	c := fake.NewClientBuilder().WithObjects(obj).Build()
	wantError(t, checkGone(ctx, c, obj), "web is not being deleted")
	earlier := obj.DeepCopy()
	earlier.UID = "0"
	harness.Must(t, checkGone(ctx, c, earlier), c.Delete(ctx, obj))
	wantError(t, checkGone(ctx, c, obj), `has the finalizers ["example.com/dns"]`)
	harness.Must(t, client.RemoveFinalizer(ctx, c, nil, obj, "example.com/dns"), checkGone(ctx, c, obj))
}
