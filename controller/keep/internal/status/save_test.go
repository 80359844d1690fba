// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// SaveStatus stores the status as it is, without adding conditions.
func TestSaveStatus(t *testing.T) {
	ctx := t.Context()
	c, site := keeptest.NewSite()

	for _, available := range []int{3, 0} { // sets the field, and then clears it
		site.Status.Available = available
		keeptest.Must(t, keep.SaveStatus(ctx, c, site))

		stored := keeptest.SiteNamed(site.Name)
		keeptest.Reload(t, c, stored)
		expect.Equal(t, "stored status", stored.Status, keeptest.SiteStatus{Available: available})
	}

	keeptest.Must(t, c.Delete(ctx, site))
	if err := keep.SaveStatus(ctx, c, site); !apierrors.IsNotFound(err) {
		t.Errorf("SaveStatus of a deleted object: got %v, want NotFound", err)
	}

	keeptest.WantError(t, keep.SaveStatus(ctx, c, (*keeptest.Site)(nil)), "read with the client")
	keeptest.WantError(t, keep.SaveStatus(ctx, c, &keeptest.Site{}), "read with the client")
}

// A reconciler saves a note in the status before an action that must not be repeated. SaveStatus
// must therefore succeed exactly if it has stored the whole status, which it checks with a dry run.
func TestNoteIsSavedWholeOrNotAtAll(t *testing.T) {
	t.Run("an older CRD has only observedGeneration", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MutateResponse = func(obj client.Object) { obj.(*keeptest.Site).Status = keeptest.SiteStatus{ObservedGeneration: 1} }
		f.Site.Status = keeptest.SiteStatus{ObservedGeneration: 1, Available: 1}

		err := keep.SaveStatus(f.Context, f, f.Site)

		keeptest.WantReason(t, err, "Refused")
		keeptest.WantError(t, err, "dropped status.available")
		f.WantUnchanged(f.Site)
		expect.Equal(t, "status in memory", f.Site.Status, keeptest.SiteStatus{})

		// External keeps its note in a condition, and does not attempt a creation without it.
		external := keep.External[int]{Condition: "Created", CreateWait: time.Hour, Find: keeptest.FindNothing, NoPlace: true, NoCluster: true}
		_, err = external.Ensure(f.Context, f, f.Site, keeptest.FailWithTimeout)
		keeptest.WantError(t, err, "dropped the condition Created")
	})
	t.Run("a client wrapper turns the dry run into a write", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MutateResponse = func(obj client.Object) { keeptest.Must(t, f.Client.Status().Update(f.Context, obj)) }
		f.Site.Status.Available = 1

		err := keep.SaveStatus(f.Context, f, f.Site)

		expect.ErrorIs(t, "SaveStatus, which must not conflict with its own dry run", err, nil)
	})
}

func TestSaveStatusOfAnUnstructuredObject(t *testing.T) {
	f := keeptest.NewFixture(t)
	site := keeptest.FromJSONFields(t, `"apiVersion":"example.com/v1","kind":"Site",
		"metadata":{"namespace":"default","name":"blog"}`)
	storedStatus := func() keeptest.SiteStatus { return f.Reload(f.Site).(*keeptest.Site).Status }

	keeptest.WantError(t, keep.SaveStatus(f.Context, f, site), "read with the client")

	// DeepCopyObject would panic on this Go type, but it can be encoded as JSON.
	f.Reload(site)
	site.Object["status"] = map[string]int{"available": 3}
	keeptest.Must(t, keep.SaveStatus(f.Context, f, site))
	expect.Equal(t, "available after setting it", storedStatus().Available, 3)

	delete(site.Object, "status")
	keeptest.Must(t, keep.SaveStatus(f.Context, f, site))
	expect.Equal(t, "available after removing the status", storedStatus().Available, 0)

	site.Object["status"] = func() {}
	keeptest.WantError(t, keep.SaveStatus(f.Context, f, site), "encode the status")
}
