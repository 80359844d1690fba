// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// keep.External manages a resource outside Kubernetes, here a DNS record, and tracks its state in a
// condition of the owner. In these tests, a variable stands in for the DNS provider.

// After a failed creation, the next attempt comes when CreateWait ends. A corrected spec does not
// make it earlier, and the controller's backoff does not make it later.
func TestCorrectedSpecIsCreatedWhenCreateWaitEnds(t *testing.T) {
	const createWait = 2 * time.Second
	f := newFixture(t)
	var firstAttemptAt, createdAt atomic.Pointer[time.Time]
	dnsRecord := keep.External[time.Time]{
		Condition:  "RecordCreated",
		NoPlace:    true,
		NoCluster:  true,
		CreateWait: createWait,
		Find:       func() (*time.Time, error) { return createdAt.Load(), nil }, // nil until it exists
	}
	createRecord := func(site *Site) error {
		if site.Spec.Image == "web:1" { // the provider rejects the original spec
			// CreateWait counts from the time in the condition.
			condition := meta.FindStatusCondition(site.Status.Conditions, "RecordCreated")
			firstAttemptAt.Store(new(condition.LastTransitionTime.Time))
			return keep.Stalled("NameTaken", "already exists")
		}
		createdAt.Store(new(time.Now()))
		return nil
	}
	mgr := f.newManager(ctrl.Options{})
	f.startWithHourLongBackoff(mgr, func(ctx context.Context, site *Site) (ctrl.Result, error) {
		_, err := dnsRecord.Ensure(ctx, mgr.GetClient(), site, func() error { return createRecord(site) })
		return ctrl.Result{}, err
	})
	f.waitForConditions("RecordCreated=Unknown/NameTaken", stalled("NameTaken"))

	f.patch(f.site, `{"spec":{"image":"web:2"}}`)

	f.waitForConditions("RecordCreated=True/Found", "Ready=True/Reconciled")
	if pause := createdAt.Load().Sub(*firstAttemptAt.Load()); pause < createWait {
		t.Errorf("the second attempt came after %s, want at least %s", pause, createWait)
	}
}

// If a deletion fails and the resource is then wanted again, it counts as existing. So a later loss
// is reported, instead of being mistaken for the end of that deletion.
func TestResourceIsSwitchedOnAfterAFailedDeletion(t *testing.T) {
	f := newFixture(t)
	var recordAtProvider *string
	creations := 0
	dnsRecord := keep.External[string]{
		Condition:  "RecordCreated",
		NoPlace:    true,
		NoCluster:  true,
		CreateWait: time.Millisecond,
		Find:       func() (*string, error) { return recordAtProvider, nil },
	}
	ensureRecord := func(_ context.Context, site *Site) error {
		_, err := dnsRecord.Ensure(t.Context(), liveClient, site, func() error {
			creations++
			recordAtProvider = new("record")
			return nil
		})
		return err
	}
	failToDeleteRecord := func(_ context.Context, site *Site) error {
		return dnsRecord.Delete(t.Context(), liveClient, site, func(*string) error { return errors.New("status 500") })
	}

	f.must(f.runStatus(ensureRecord))
	f.wantError(f.runStatus(failToDeleteRecord), "status 500")
	f.must(f.runStatus(ensureRecord))
	f.wantConditions("RecordCreated=True/Found", "Ready=True/Reconciled")

	// The record vanishes. Ensure believes that once CreateWait has passed, and creates no new one.
	recordAtProvider = nil
	f.waitUntilTrue("Ensure fails", func() bool { return f.runStatus(ensureRecord) != nil })
	expect.Equal(t, "reason of Ready", f.readyCondition().Reason, "Lost")
	expect.Equal(t, "creations", creations, 1)
}
