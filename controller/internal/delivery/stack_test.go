// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package delivery_test

import (
	"context"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/internal/delivery"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/controller/recovery"
	"github.com/wherry-dev/wherry/internal/expect"
)

func hasOurFinalizer(obj client.Object) bool { return obj.GetFinalizers()[0] == "ours" }

func mapToFinalizer(_ context.Context, obj client.Object) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: client.ObjectKey{Name: obj.GetFinalizers()[0]}}}
}

func mapToSecondOwner(_ context.Context, obj client.Object) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: client.ObjectKey{Name: obj.GetOwnerReferences()[1].Name}}}
}

// The log names each function that panics once, whichever events lead to it.
func TestPanicsAreLoggedWithTheirStacks(t *testing.T) {
	var logged string
	faults := recovery.NewRecorder(t.Name(), funcr.New(func(_, line string) { logged += line + "\n" }, funcr.Options{}))
	ctx := recovery.IntoContext(t.Context(), faults)
	predicates := []predicate.Predicate{predicate.NewPredicateFuncs(hasOurFinalizer)}

	for _, mapFunc := range []handler.MapFunc{mapToFinalizer, mapToSecondOwner} {
		d := delivery.New(ctx, "pods", handler.EnqueueRequestsFromMapFunc(mapFunc), predicates, nil)
		d.OnAdd(pod("p", "1"), false)
		d.OnUpdate(pod("p", "1"), pod("p", "2"))
		d.OnDelete(pod("p", "2"))
	}

	expect.Equal(t, "logged lines", strings.Count(logged, "\n"), 3)
	for _, function := range []string{"hasOurFinalizer", "mapToFinalizer", "mapToSecondOwner"} {
		expect.Contains(t, "log", logged, "delivery_test."+function)
	}
}
