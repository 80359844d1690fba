// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// The debug page shows a key as deleted if AbsenceCheck finds no such object in the cache. That is
// valid only if the keys name the watched objects. The keys of a map function may name anything.
func TestOnlyKeysOfObjectsAreAbsent(t *testing.T) {
	existing := types.NamespacedName{Namespace: "ns", Name: "a"} // newOperator creates this ConfigMap
	missing := types.NamespacedName{Namespace: "ns", Name: "other"}
	toFixedKey := func(context.Context, client.Object) []reconcile.Request { return []reconcile.Request{{}} }
	cases := map[string]struct {
		handler           handler.EventHandler
		wantMissingAbsent bool
	}{
		"keys of objects": {
			handler:           &handler.EnqueueRequestForObject{},
			wantMissingAbsent: true,
		},
		"keys of a map function": {
			handler:           handler.EnqueueRequestsFromMapFunc(toFixedKey),
			wantMissingAbsent: false,
		},
	}
	for name, tc := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			op := newOperator(t, exitOnLeaseLoss)
			op.mustWatch(source.Kind[client.Object](op.mgr.GetCache(), &corev1.ConfigMap{}, tc.handler))
			op.startManager()

			isAbsent := op.controller.(extension.AbsenceChecker).AbsenceCheck()

			expect.Equal(t, "the existing object is absent", isAbsent(existing), false)
			expect.Equal(t, "the missing object is absent", isAbsent(missing), tc.wantMissingAbsent)
		})
	}
}
