// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, an invalid value comes back after its repair. That must not block later writes.
// Like those in status_upgrade_test.go, they must pass both with and without ratcheting.

// countStatusWrites counts the status writes from now on, including those that the server rejects.
func (f *upgradeFixture) countStatusWrites() *int {
	writes := 0
	f.client = interceptor.NewClient(f.client, interceptor.Funcs{SubResourcePatch: func(
		ctx context.Context, c client.Client, _ string, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption,
	) error {
		writes++
		return c.Status().Patch(ctx, obj, patch, opts...)
	}})
	return &writes
}

// migrate is work that saves a note, and then leaves the result of its action to Status.
func (f *upgradeFixture) migrate(ctx context.Context, site *Site) error {
	site.Status.Phase = "Migrating"
	if err := keep.SaveStatus(ctx, f.client, site); err != nil {
		return err
	}
	site.Status.Phase = "Migrated"
	return nil
}

// rebuildAvailable is work that replaces the first condition with one that has no time.
func rebuildAvailable(_ context.Context, site *Site) error {
	site.Status.Conditions[0] = metav1.Condition{Type: "Available", Status: "True", Reason: "Up"}
	return nil
}

// Status stores the result of an action, although it has read Ready before SaveStatus repaired it.
func TestResultIsStoredAfterARepairOfReady(t *testing.T) {
	for _, newSchema := range []string{atomicSchema, mapSchema} {
		t.Run(newSchema, func(t *testing.T) {
			f := newUpgradeFixture(t, newSchema, bareReady)

			f.must(f.reconcile(f.migrate))

			expect.Equal(t, "phase", f.stored().Status.Phase, "Migrated")
			f.wantStored("Ready", "True/Reconciled")
		})
	}
}

// A missing time that the CRD allows causes no write, even if the work clears the conditions.
func TestAcceptedReadyWithoutATimeCausesNoWrite(t *testing.T) {
	f := newUpgradeFixture(t, oldSchema, bareReady)
	f.must(f.reconcile(doNothing))
	writes := f.countStatusWrites()

	f.must(f.reconcile(func(_ context.Context, site *Site) error {
		site.Status.Conditions = nil
		return nil
	}))

	expect.Equal(t, "writes", *writes, 0)
}

// Status must not restore a time that SaveStatus has removed, or they would take turns forever.
func TestSavedConditionWithoutATimeComesToRest(t *testing.T) {
	for _, newSchema := range []string{oldSchema, atomicSchema, mapSchema} {
		t.Run(newSchema, func(t *testing.T) {
			f := newUpgradeFixture(t, newSchema, `{"type":"Available","status":"True",`+oldTime+`}`)
			rebuildAndSave := func(ctx context.Context, site *Site) error {
				f.must(rebuildAvailable(ctx, site))
				return keep.SaveStatus(ctx, f.client, site)
			}
			f.must(f.reconcile(rebuildAndSave))
			versionBefore := f.stored().ResourceVersion

			f.must(f.reconcile(rebuildAndSave))

			expect.Equal(t, "resourceVersion", f.stored().ResourceVersion, versionBefore)
		})
	}
}

// If the provider has done nothing, External restores its condition, even an incomplete one.
func TestExternalRestoresAnOldCondition(t *testing.T) {
	f := newUpgradeFixture(t, mapSchema, oldReady, `{"type":"Created","status":"True","reason":"Found","message":""}`)
	refusedErr := errors.New("the database is protected")
	database := keep.External[string]{
		Condition:  "Created",
		NoPlace:    true,
		NoCluster:  true,
		CreateWait: time.Minute,
		Find:       func() (*string, error) { return new("database"), nil },
		DidNothing: func(err error) bool { return errors.Is(err, refusedErr) },
	}

	err := f.reconcile(func(ctx context.Context, site *Site) error {
		return database.Delete(ctx, f.client, site, func(*string) error { return refusedErr })
	})

	expect.ErrorIs(t, "Status", err, refusedErr)
	f.wantStored("Created", "True/Found")
}

// Ready recovers with the pods, although the work never gives its own condition a time. An invalid
// value that reappears is repaired again, because the server no longer tolerates it after the first
// repair.
func TestReadyFollowsWorkThatSetsNoTime(t *testing.T) {
	losePods := func(ctx context.Context, site *Site) error {
		site.Status.Conditions[0] = metav1.Condition{Type: "Available", Status: "False", Reason: "Down"}
		return waitForPods(ctx, site)
	}
	for _, newSchema := range []string{atomicSchema, mapSchema} {
		t.Run(newSchema, func(t *testing.T) {
			f := newUpgradeFixture(t, newSchema, availableWithNoTime, oldReady)
			f.must(f.reconcile(rebuildAvailable))

			f.must(f.reconcile(losePods))
			f.wantStored("Ready", "False/Starting")
			f.wantStored("Available", "False/Down")

			f.must(f.reconcile(rebuildAvailable))
			f.wantStored("Ready", "True/Reconciled")
			f.wantStored("Available", "True/Up")
		})
	}
}

// A missing time becomes the stored one, unless the status of the condition has changed.
func TestSaveStatusFillsInTheTimeOfTheLastTransition(t *testing.T) {
	tests := map[string]struct {
		storedStatus string
		wantOldTime  bool
	}{
		"the same status": {storedStatus: "True", wantOldTime: true},
		"a transition":    {storedStatus: "False"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newUpgradeFixture(t, mapSchema, `{"type":"Available","status":"`+test.storedStatus+`",`+oldTime+`}`)
			site := f.stored()
			f.must(rebuildAvailable(t.Context(), site))

			f.must(keep.SaveStatus(t.Context(), f.client, site))

			year := f.stored().Status.Conditions[0].LastTransitionTime.UTC().Year()
			expect.Equal(t, "the time is the old one", year == 2020, test.wantOldTime)
		})
	}
}

// If SaveStatus failed on a value that Status corrects, Status would store the note, and the action
// would never run. If they corrected it differently, they would take turns forever.
func TestSaveStatusCorrectsWhatStatusCorrects(t *testing.T) {
	tests := map[string]metav1.Condition{
		"the old invalid reason": {Type: "Scanned", Status: "True", Reason: "no findings", Message: "done"},
		"no reason":              {Type: "Scanned", Status: "True", Message: "done"},
		"a long message":         {Type: "Scanned", Status: "True", Reason: "Clean", Message: strings.Repeat("x", 40000)},
	}
	for name, scanned := range tests {
		t.Run(name, func(t *testing.T) {
			f := newUpgradeFixture(t, atomicSchema, oldReady, scannedWithASpace)
			f.must(f.reconcile(func(_ context.Context, site *Site) error {
				meta.SetStatusCondition(&site.Status.Conditions, scanned)
				return nil
			}))
			correctedByStatus := f.stored().Status.Conditions

			f.must(f.reconcile(func(ctx context.Context, site *Site) error {
				meta.SetStatusCondition(&site.Status.Conditions, scanned)
				return f.migrate(ctx, site)
			}))

			expect.Equal(t, "phase", f.stored().Status.Phase, "Migrated")
			expect.Equal(t, "conditions", f.stored().Status.Conditions, correctedByStatus)
		})
	}
}
