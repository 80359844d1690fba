// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// ensureRecord calls Ensure for a DNS record that the provider shows as soon as it exists.
func ensureRecord(ctx context.Context, site *Site, exists bool) error {
	record := keep.External[string]{
		Condition:  "RecordCreated",
		NoPlace:    true,
		NoCluster:  true,
		CreateWait: time.Minute,
		Find: func() (*string, error) {
			if !exists {
				return nil, nil
			}
			return new("record"), nil
		},
	}
	_, err := record.Ensure(ctx, liveClient, site, func() error {
		exists = true
		return nil
	})
	return err
}

// External writes the status in the middle of the work. That write must not make a new object look
// ready to its parent, nor a healthy object of an earlier release look broken.
func TestReadinessAfterTheWriteOfExternal(t *testing.T) {
	const withOldCondition = `{"available": 1, "conditions": [
		{"type": "Available", "status": "True", "reason": "Up", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]}`

	tests := map[string]struct {
		status       string
		recordExists bool
		wantReady    bool
	}{
		"a new object creates the record":           {},
		"a new object finds the record":             {recordExists: true},
		"a new object with a default creates it":    {status: `{"available": 0, "phase": "Migrating"}`},
		"an old object with a condition finds it":   {status: withOldCondition, recordExists: true, wantReady: true},
		"an old object with a condition creates it": {status: withOldCondition, wantReady: true},
		"an old object without conditions finds it": {status: `{"available": 1, "phase": "Running"}`, recordExists: true, wantReady: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if test.status != "" {
				f.patchStatus(f.site, test.status)
			}
			seenByParent := &Site{ObjectMeta: f.named("a")}

			f.must(f.runStatus(func(ctx context.Context, site *Site) error {
				err := ensureRecord(ctx, site, test.recordExists)
				f.reload(seenByParent)
				return err
			}))

			expect.Equal(t, "ready during the work", keep.Ready(seenByParent) == nil, test.wantReady)
			expect.Equal(t, "Ready after the work", f.readyCondition().Status, metav1.ConditionTrue)
		})
	}
}

// Without keep.Status, nothing would ever change Ready to True.
func TestExternalOutsideStatusSetsNoReady(t *testing.T) {
	f := newFixture(t)

	f.must(ensureRecord(t.Context(), f.site, false))

	f.reload(f.site)
	expect.Equal(t, "Ready", meta.FindStatusCondition(f.site.Status.Conditions, "Ready"), nil)
}

func TestExternalLeavesNoConditionAfterAConflict(t *testing.T) {
	f := newFixture(t)
	f.patch(f.site.DeepCopy(), `{"spec":{"image":"web:2"}}`)

	err := f.runStatus(func(ctx context.Context, site *Site) error { return ensureRecord(ctx, site, false) })

	f.wantAPIError(err, metav1.StatusReasonConflict)
	expect.Equal(t, "number of conditions", len(f.site.Status.Conditions), 0)
}
