// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/finalizer"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// finalizerCases cover unusual finalizers in a finalizer.Finalizers.
func finalizerCases() []testCase {
	return inArea("controller", []testCase{
		{name: "finalizers: one removes its own key", run: finalizerRemovesItself},
		{name: "finalizers: a nil one", run: nilFinalizer},
	})
}

// finalizerRemovesItself checks that the result asks for an update even if the key is already gone
// when the finalizer returns.
func finalizerRemovesItself(t *testing.T, o *outcome) {
	removeOwnKey := finalizerFunc(func(_ context.Context, obj client.Object) (finalizer.Result, error) {
		controllerutil.RemoveFinalizer(obj, "own")
		return finalizer.Result{}, nil
	})
	finalizers := finalizer.NewFinalizers()
	must(t, finalizers.Register("own", removeOwnKey))
	cm := newConfigMap("ns", "a", nil)
	cm.Finalizers = []string{"own"}
	cm.DeletionTimestamp = new(metav1.Now())

	result, err := finalizers.Finalize(t.Context(), cm)
	must(t, err)

	o.expect(t, "result", fmt.Sprintf("%+v", result), "{Updated:true StatusUpdated:false}")
	o.expect(t, "left", cm.Finalizers, "[]")
}

// nilFinalizer checks that nil is registered like any finalizer: its key is taken, and is added to
// an object that is not being deleted.
func nilFinalizer(t *testing.T, o *outcome) {
	finalizers := finalizer.NewFinalizers()
	o.expect(t, "register", finalizers.Register("none", nil), "ok")
	o.expect(t, "again", finalizers.Register("none", nil), "error")

	cm := newConfigMap("ns", "a", nil)
	_, err := finalizers.Finalize(t.Context(), cm)
	must(t, err)
	o.expect(t, "keys", cm.Finalizers, "[none]")
}
