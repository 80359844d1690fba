// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// The debug page shows a key as deleted if it is absent. The keys of a map function may name anything.
func TestOnlyKeysOfObjectsAreAbsent(t *testing.T) {
	for name, ofObjects := range map[string]bool{"keys of objects": true, "keys of a map function": false} {
		withOperator(t, name, false, func(o *operator) {
			keys := o.handler()
			if ofObjects {
				keys = &handler.EnqueueRequestForObject{}
			}
			o.watch(source.Kind[client.Object](o.mgr.GetCache(), &corev1.ConfigMap{}, keys))
			o.start()

			isAbsent := o.controller.(extension.AbsenceChecker).AbsenceCheck()

			expect.Equal(o, "ns/a is absent", isAbsent(types.NamespacedName{Namespace: "ns", Name: "a"}), false)
			expect.Equal(o, "ns/other is absent", isAbsent(types.NamespacedName{Namespace: "ns", Name: "other"}), ofObjects)
		})
	}
}
