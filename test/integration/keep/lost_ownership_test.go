// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The record must stall no new owner, and must give no owner somebody else's data.

func TestFirstCreationSurvivesACrash(t *testing.T) {
	forEachCrashPoint(t, func(f *fixture, crashing client.Client) error {
		err := f.reconcileSet(crashing, dataSet, f.database("1")...)

		f.must(f.reconcileData(f.database("1")...))
		expect.Equal(f.T, "the owner is annotated", f.site.Annotations[dataAnnotation] != "", true)
		return err
	})
}

func TestOnlyExistingChildrenAreRecorded(t *testing.T) {
	for name, attempt := range map[string]func(*fixture){
		"dry run": func(f *fixture) {
			dryRun := client.NewDryRunClient(liveClient)
			f.must(f.runStatus(func(ctx context.Context, site *Site) error {
				return dataSet.Apply(ctx, dryRun, site, f.database("1")...)
			}))
		},
		"rejected": func(f *fixture) {
			invalid := f.volume("data")
			invalid.Spec.AccessModes = nil
			f.wantStalled(f.reconcileData(retained(f.password("login")), retained(invalid)), "Refused", "accessModes")
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			attempt(f)

			f.must(f.reconcileData(f.database("1")...))
		})
	}
}

func TestOwnDataMayGrowAndBeRenamed(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(keep.With(f.volume("data"), keep.Disposable)))

	f.must(f.reconcileData(f.database("1")...))
	f.must(f.reconcileData(append(f.database("1"), retained(f.password("admin")), retained(f.volume("logs")))...))
	f.recreateSite()
	f.must(f.reconcileData(retained(f.password("renamed")), retained(f.volume("data")), retained(f.volume("logs-2"))))
}

func TestCopyUnderAnotherNameStartsAfresh(t *testing.T) {
	f, other := newFixture(t), newSerialFixture(t)
	f.must(f.reconcileData(f.database("1")...))

	other.copySite(f.site, "b")

	other.must(other.reconcileData(other.database("1")...))
}

func TestCopyInAnotherNamespaceWaitsForItsData(t *testing.T) {
	f, other := newFixture(t), newSerialFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	other.copySite(f.site, "a")

	other.wantLost(other.reconcileData(other.database("1")...), "/data is missing")

	other.create(other.password("login"))
	other.create(other.volume("data"))
	other.must(other.reconcileData(other.database("1")...))
}

// Annotations get copied, so an entry of the record proves ownership only for the UID that wrote
// it.
func TestCopiedAnnotationTakesNoStrangersData(t *testing.T) {
	f, other := newFixture(t), newSerialFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	password, pvc := other.password("login"), other.volume("data")
	other.create(password)
	other.create(pvc)
	other.copySite(f.site, "a")

	// By the second time, the record has reached the status.
	for range 2 {
		other.wantStalled(other.reconcileData(other.database("1")...), "NameTaken", "label it wherry.dev/owner=")
	}

	expect.Equal(t, "HasData", other.hasDataCondition(), true)
	other.wantUnchanged(password)
	other.reload(pvc)
	expect.Equal(t, "labels of the PVC", len(pvc.Labels), 0)
}

// Whoever may edit the owner can write its annotations, and often those of a child too.
func TestHandWrittenRecordTakesNoStrangersData(t *testing.T) {
	for name, passesItOn := range map[string]bool{"on the owner": false, "passed on to the PVC": true} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(dataSet.Apply(t.Context(), liveClient, f.site, f.database("1")...))
			written := map[string]string{dataAnnotation: f.site.Annotations[dataAnnotation]}

			// Only the text remains, as if a person had worked it out for the owner's UID.
			f.lose(f.password("login"), f.volume("data"))
			f.replaceSite()
			theirs, pvc := f.password("login"), f.volume("data")
			f.create(theirs)
			if passesItOn {
				pvc.Annotations = written
				f.must(dataSet.Apply(t.Context(), liveClient, f.site, retained(pvc)))
			} else {
				f.patch(f.site, fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, dataAnnotation, written[dataAnnotation]))
				f.create(pvc)
			}

			err := dataSet.Apply(t.Context(), liveClient, f.site, f.database("1")...)

			f.wantStalled(err, "NameTaken", "label it wherry.dev/owner=")
			f.wantUnchanged(theirs)
		})
	}
}

// The advice for a copy of another owner's PVC must work, and must not cause a new password.
func TestPVCOfAnotherOwnerNeedsItsLabelAndItsPassword(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(retained(f.volume("data"))))
	f.copySite(f.site, "b")

	err := f.reconcileData(f.database("1")...)
	f.wantStalled(err, "NameTaken", "no password is generated")
	f.wantGone(f.password("login"))

	advice := regexp.MustCompile(`label it with --overwrite wherry.dev/owner=(\w+) wherry.dev/children-$`).FindStringSubmatch(err.Error())
	if advice == nil {
		t.Fatalf("got %q, want the labels to set", err)
	}
	f.patch(f.volume("data"), fmt.Sprintf(`{"metadata":{"labels":{"wherry.dev/owner":%q,"wherry.dev/children":null}}}`, advice[1]))
	f.wantLost(f.reconcileData(f.database("1")...), "/login is missing")

	f.create(f.password("login"))
	f.must(f.reconcileData(f.database("1")...))
}

func TestLostChildIsNotTakenFromAnotherOwner(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	f.lose(f.volume("data"))
	theirs := f.volume("data")
	theirs.Labels = map[string]string{"wherry.dev/owner": "other", "wherry.dev/children": "retained"}
	f.create(theirs)

	f.wantStalled(f.reconcileData(f.database("1")...), "NameTaken", "another owner")
}

func TestAdoptedPVCGetsNoNewPassword(t *testing.T) {
	for _, keepGoing := range []bool{false, true} {
		t.Run(fmt.Sprint("KeepGoing=", keepGoing), func(t *testing.T) {
			f := newFixture(t)
			set := dataSet
			set.KeepGoing = keepGoing
			apply := func() error { return f.reconcileSet(liveClient, set, f.database("1", keep.Adopt)...) }
			f.create(f.volume("data"))

			f.wantLost(apply(), "/login is missing")
			err := apply()
			f.wantLost(err, "/login is missing")

			f.giveUp(err)
			f.must(apply())
		})
	}
}

// A PVC that was retained without a record, as by 0.23.0, cannot name its password. Its age shows
// that it has an earlier owner's data.
func TestInheritedPVCWithoutARecordGetsNoNewPassword(t *testing.T) {
	inherit := func(t *testing.T) *fixture {
		f := newFixture(t)
		f.must(f.reconcileData(f.database("1", keep.Recreate)[1:]...))
		time.Sleep(1100 * time.Millisecond) // creation times have whole seconds
		f.recreateSite()
		return f
	}

	t.Run("the password is lost", func(t *testing.T) {
		f := inherit(t)
		f.lose(f.password("login"))

		f.wantLost(f.reconcileData(f.database("1")...), "/login is missing")
		err := f.reconcileData(f.database("1")...)
		f.wantLost(err, "/login is missing")

		f.giveUp(err)
		f.must(f.reconcileData(f.database("1")...))
	})

	t.Run("the password is lost, and cannot be read at first", func(t *testing.T) {
		f := inherit(t)
		f.lose(f.password("login"))
		c := f.clientWithHook(func(_ string, obj client.Object) error {
			if _, isSecret := obj.(*corev1.Secret); isSecret {
				return errors.New("no access yet")
			}
			return nil
		})

		f.wantError(f.reconcileSet(c, dataSet, f.database("1")...), "no access yet")
		f.wantLost(f.reconcileData(f.database("1")...), "/login is missing")
	})

	t.Run("the password exists, and another is added later", func(t *testing.T) {
		f := inherit(t)

		f.must(f.reconcileData(f.database("1")...))
		f.must(f.reconcileData(append(f.database("1"), retained(f.password("admin")))...))

		f.wantExists(f.password("admin"))
	})
}

// The old PVC still names the old password while it is terminating, and so does a stale cache.
func TestFreshStartOnceTheOldPVCIsGone(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	stale := f.volume("data")
	f.reload(stale)
	f.lose(f.password("login"))
	f.startDeleting(f.volume("data"))
	f.recreateSite()

	f.wantState(f.reconcileData(f.database("1")[1:]...), "Reconciling/ChildDeleting")
	f.removeFinalizers(f.volume("data"))
	f.must(f.reconcileSet(f.clientWithStalePVC(stale), dataSet, f.database("1")[1:]...))

	f.wantExists(f.volume("data"))
}
