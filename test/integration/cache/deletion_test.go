// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// TestListAfterDeleteAllOf checks that lists after a DeleteAllOf show exactly the remaining
// objects, in every form, before and after the events of the deletion arrive.
func TestListAfterDeleteAllOf(t *testing.T) {
	for _, form := range allFormsOf(configMapKind, widgetKind) {
		t.Run(form.String(), func(t *testing.T) { testListAfterDeleteAllOf(t, form) })
	}
}

func testListAfterDeleteAllOf(t *testing.T, form kindForm) {
	cfg, watches := withFaults(config)
	c := startCluster(t, cfg).GetClient()
	ns, otherNS := createNamespace(t), createNamespace(t)
	inNS, selected := client.InNamespace(ns), client.MatchingLabels{"selected": "yes"}
	expectElements(t, "at the beginning", form.listKeys(t, c, inNS))

	// In later rounds, only "deleted" is created again, and "finalized" is already being deleted.
	for range 3 {
		finalized := form.typedObject(ns, "finalized", "selected", "yes")
		finalized.SetFinalizers([]string{finalizer})
		for _, obj := range []client.Object{
			form.typedObject(ns, "deleted", "selected", "yes"),
			finalized,
			form.typedObject(ns, "unselected", "selected", "no"),
			form.typedObject(otherNS, "elsewhere", "selected", "yes"),
		} {
			must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), obj)))
		}

		watches.hold()
		must(t, c.DeleteAllOf(t.Context(), form.empty(), inNS, selected))

		// The cache gets no events during the first half of the reads.
		const reads = 40
		for i := range reads {
			if i == reads/2 {
				watches.release()
			}
			expectElements(t, "in the namespace", form.listKeys(t, c, inNS),
				ns+"/finalized (deleting)", ns+"/unselected")
			expectElements(t, "by label", form.listKeys(t, c, inNS, selected), ns+"/finalized (deleting)")
			expectElements(t, "in the other namespace",
				form.listKeys(t, c, client.InNamespace(otherNS)), otherNS+"/elsewhere")
			expect.Equal(t, "Get finds deleted", form.exists(t, c, ns, "deleted"), false)
			expect.Equal(t, "Get finds finalized", form.exists(t, c, ns, "finalized"), true)
			if t.Failed() {
				return
			}
			time.Sleep(time.Millisecond) // the events of the deletion arrive between two reads
		}
		expect.Equal(t, "cached list", form.listKeys(t, c, inNS), form.listKeys(t, live, inNS))
	}
}
