// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// SaveStatus stores the status as it is, without adding conditions.
func TestSaveStatus(t *testing.T) {
	ctx := t.Context()
	c, site := newSite()

	for _, available := range []int{3, 0} { // sets the field, and then clears it
		site.Status.Available = available
		must(t, keep.SaveStatus(ctx, c, site))

		stored := siteNamed(site.Name)
		reload(t, c, stored)
		expect.Equal(t, "stored status", stored.Status, SiteStatus{Available: available})
	}

	must(t, c.Delete(ctx, site))
	if err := keep.SaveStatus(ctx, c, site); !apierrors.IsNotFound(err) {
		t.Errorf("SaveStatus of a deleted object: got %v, want NotFound", err)
	}

	wantError(t, keep.SaveStatus(ctx, c, (*Site)(nil)), "read with the client")
	wantError(t, keep.SaveStatus(ctx, c, &Site{}), "read with the client")
}

// A reconciler saves a note in the status before an action that must not be repeated. SaveStatus
// must therefore succeed exactly if it has stored the whole status, which it checks with a dry run.
func TestNoteIsSavedWholeOrNotAtAll(t *testing.T) {
	t.Run("an older CRD has only observedGeneration", func(t *testing.T) {
		f := newFixture(t)
		f.mutateResponse = func(obj client.Object) { obj.(*Site).Status = SiteStatus{ObservedGeneration: 1} }
		f.site.Status = SiteStatus{ObservedGeneration: 1, Available: 1}

		err := keep.SaveStatus(f.ctx, f, f.site)

		wantReason(t, err, "Refused")
		wantError(t, err, "dropped status.available")
		f.wantUnchanged(f.site)
		expect.Equal(t, "status in memory", f.site.Status, SiteStatus{})

		// External keeps its note in a condition, and does not attempt a creation without it.
		external := keep.External[int]{Condition: "Created", CreateWait: time.Hour, Find: findNothing, NoPlace: true, NoCluster: true}
		_, err = external.Ensure(f.ctx, f, f.site, failWithTimeout)
		wantError(t, err, "dropped the condition Created")
	})
	t.Run("a client wrapper turns the dry run into a write", func(t *testing.T) {
		f := newFixture(t)
		f.mutateResponse = func(obj client.Object) { must(t, f.Client.Status().Update(f.ctx, obj)) }
		f.site.Status.Available = 1

		err := keep.SaveStatus(f.ctx, f, f.site)

		expect.ErrorIs(t, "SaveStatus, which must not conflict with its own dry run", err, nil)
	})
}

func TestSaveStatusOfAnUnstructuredObject(t *testing.T) {
	f := newFixture(t)
	site := fromJSONFields(t, `"apiVersion":"example.com/v1","kind":"Site",
		"metadata":{"namespace":"default","name":"blog"}`)
	storedStatus := func() SiteStatus { return f.reload(f.site).(*Site).Status }

	wantError(t, keep.SaveStatus(f.ctx, f, site), "read with the client")

	// DeepCopyObject would panic on this Go type, but it can be encoded as JSON.
	f.reload(site)
	site.Object["status"] = map[string]int{"available": 3}
	must(t, keep.SaveStatus(f.ctx, f, site))
	expect.Equal(t, "available after setting it", storedStatus().Available, 3)

	delete(site.Object, "status")
	must(t, keep.SaveStatus(f.ctx, f, site))
	expect.Equal(t, "available after removing the status", storedStatus().Available, 0)

	site.Object["status"] = func() {}
	wantError(t, keep.SaveStatus(f.ctx, f, site), "encode the status")
}
