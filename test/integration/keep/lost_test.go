// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A retained PVC or password is never silently replaced.

func TestLostDataStallsUntilItIsGivenUp(t *testing.T) {
	for name, test := range map[string]struct {
		lose func(*fixture)
		want string
	}{
		"PVC":         {func(f *fixture) { f.lose(f.volume("data")) }, "/data is missing"},
		"password":    {func(f *fixture) { f.lose(f.password("login")) }, "/login is missing"},
		"both":        {func(f *fixture) { f.lose(f.password("login"), f.volume("data")) }, "/login is missing, PersistentVolumeClaim"},
		"terminating": {func(f *fixture) { f.startDeleting(f.volume("data")) }, "/data is being deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileData(append(f.database("1"), f.configMap("old", "x"))...))
			test.lose(f)

			err := f.reconcileData(f.database("2")...)
			f.wantLost(err, test.want)
			f.wantConfigMaps("old=x", "pods=1")

			f.giveUp(err)
			if name == "terminating" {
				err := f.reconcileData(f.database("2")...)
				f.wantState(err, "Reconciling/ChildDeleting")
				f.wantError(err, "stop or delete such pods")
				f.removeFinalizers(f.volume("data"))
			}
			f.must(f.reconcileData(f.database("2")...))
			f.wantConfigMaps("pods=2")
		})
	}
}

func TestLostPasswordWithInitialIsNotGenerated(t *testing.T) {
	f := newFixture(t)
	apply := func() error {
		return f.reconcileData(keep.With(f.password("login"), keep.Retain, keep.Initial("data.password")))
	}
	f.must(apply())
	f.lose(f.password("login"))

	f.wantLost(apply(), "/login is missing")
}

func TestLostChildIsSkippedWithKeepGoing(t *testing.T) {
	f := newFixture(t)
	set := dataSet
	set.KeepGoing = true
	f.must(f.reconcileSet(liveClient, set, append(f.database("1"), f.configMap("old", "x"))...))
	f.lose(f.password("login"))

	err := f.reconcileSet(liveClient, set, append(f.database("2"), retained(f.volume("logs")))...)

	f.wantLost(err, "/login is missing")
	f.wantGone(f.password("login"))
	f.wantExists(f.volume("logs"))
	f.wantConfigMaps("pods=2")
}

// An annotation that was committed to git must not hide the next loss, not even of a later owner.
// So the value that gives up a child covers the UIDs of both the owner and the lost object.
func TestGiveUpFitsOnlyOneLoss(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	f.lose(f.volume("data"))
	f.giveUp(f.reconcileData(f.database("1")...))
	f.must(f.reconcileData(f.database("1")...))

	f.lose(f.volume("data"))
	f.wantLost(f.reconcileData(f.database("1")...), "/data is missing")

	f.copySite(f.site, "a")
	f.wantLost(f.reconcileData(f.database("1")...), "/data is missing")
}

func TestGiveUpSurvivesACrash(t *testing.T) {
	forEachCrashPoint(t, func(f *fixture, crashing client.Client) error {
		f.must(f.reconcileData(f.database("1")...))
		f.lose(f.password("login"), f.volume("data"))
		f.giveUp(f.reconcileData(f.database("1")...))

		err := dataSet.Apply(f.Context(), crashing, f.site, f.database("1")...)

		f.must(f.reconcileData(f.database("1")...))
		return err
	})
}

func TestRestoredChildNeedsNoLabels(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	f.lose(f.password("login"), f.volume("data"))
	f.create(f.password("login"))
	f.create(f.volume("data"))

	f.must(f.reconcileData(f.database("2")...))

	// It is as good as the original: a later owner reclaims it, and notices if its sibling is lost.
	f.recreateSite()
	f.lose(f.password("login"))
	f.wantLost(f.reconcileData(f.database("3")...), "/login is missing;")
}

func TestRebuildableDataIsCreatedAgain(t *testing.T) {
	for name, build := range map[string]func(*fixture) client.Object{
		"Recreate":        func(f *fixture) client.Object { return retained(f.password("login"), keep.Recreate) },
		"Disposable":      func(f *fixture) client.Object { return keep.With(f.password("login"), keep.Once, keep.Disposable) },
		"supplied Secret": func(f *fixture) client.Object { return keep.With(f.password("login"), keep.Retain) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileData(build(f)))
			f.lose(f.password("login"))

			f.must(f.reconcileData(build(f)))

			f.wantExists(f.password("login"))
			expect.Equal(t, "HasData", f.hasDataCondition(), false)
			expect.Equal(t, "annotations", len(f.site.Annotations), 0)
		})
	}
}

// Any one of the three places is evidence.
//
// Unlike the writes of External and of the finalizers, that of the owner's annotation succeeds for
// a stale owner, because a program that reads its owner only once would otherwise never record its
// data.
func TestRecordSurvives(t *testing.T) {
	loseAll := func(f *fixture) { f.lose(f.password("login"), f.volume("data")) }
	for name, disaster := range map[string]func(*fixture){
		"kubectl replace": func(f *fixture) { f.replaceSite(); loseAll(f) },
		"Velero":          func(f *fixture) { f.copySite(f.site, "a"); loseAll(f) },
		"git":             func(f *fixture) { f.recreateSite(); f.lose(f.volume("data")) },
		"a pause": func(f *fixture) {
			f.must(f.reconcileData())
			loseAll(f)
		},
		"a pause, and git": func(f *fixture) {
			f.must(f.reconcileData(retained(f.password("login"))))
			f.recreateSite()
			f.lose(f.volume("data"))
		},
		"a reconciler that clears its conditions": func(f *fixture) {
			f.replaceSite()
			f.must(f.runStatus(func(_ context.Context, site *Site) error { site.Status.Conditions = nil; return nil }))
			loseAll(f)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileData(f.database("1")...))

			disaster(f)

			f.wantLost(f.reconcileData(f.database("2")[1:]...), "/data is missing")
			f.wantGone(f.volume("data"))
		})
	}
}

func TestRecordWorksWithoutStatus(t *testing.T) {
	f := newFixture(t)
	apply := func() error { return dataSet.Apply(t.Context(), liveClient, f.site, f.database("1")...) }
	f.must(apply())
	f.lose(f.password("login"), f.volume("data"))

	f.wantLost(apply(), "/data is missing")
	f.giveUp(apply())
	f.must(apply())

	// The surviving PVC vouches for the password, which therefore needs no labels.
	f.lose(f.password("login"))
	f.wantLost(apply(), "/login is missing")
	f.create(f.password("login"))
	f.must(apply())
}

func TestRecordWorksWithoutPatchOnTheOwner(t *testing.T) {
	f := newFixture(t)
	operator := f.clientWithoutPatch()
	f.must(f.reconcileSet(operator, dataSet, f.database("1")...))
	f.lose(f.password("login"), f.volume("data"))

	err := f.reconcileSet(operator, dataSet, f.database("1")...)

	f.wantLost(err, "/data is missing")
	f.giveUp(err)
	f.must(f.reconcileSet(operator, dataSet, f.database("1")...))
}

func TestEachFieldOwnerHasItsOwnRecord(t *testing.T) {
	f := newFixture(t)
	other := dataSet
	other.FieldOwner = "other"
	f.must(f.reconcileData(f.database("1")...), f.reconcileSet(liveClient, other, retained(f.volume("logs"))))
	f.lose(f.volume("logs"))

	f.must(f.reconcileData(f.database("2")...))
	f.wantLost(f.reconcileSet(liveClient, other, retained(f.volume("logs"))), "/logs is missing")
}

// A switch in the spec can end the protection, and the next Retain starts afresh.
func TestUnprotectedChildLeavesTheRecord(t *testing.T) {
	for name, rules := range map[string][]keep.Rule{"Disposable": {keep.Disposable}, "Recreate": {keep.Retain, keep.Recreate}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileData(f.database("1")...))
			f.must(f.reconcileData(keep.With(keep.With(f.password("login"), keep.Once), rules...), keep.With(f.volume("data"), rules...)))
			expect.Equal(t, "HasData", f.hasDataCondition(), false)
			f.lose(f.volume("data"))

			f.must(f.reconcileData(f.database("1")...))
		})
	}
}

// deleteSite deletes the Site, which a finalizer keeps, and returns a function that applies children
// in that finalizer's cleanup.
func (f *fixture) deleteSite() (cleanUp func(children ...client.Object) error) {
	f.addFinalizer(f.site, childrenFinalizer)
	f.delete(f.site)
	return func(children ...client.Object) error {
		f.reload(f.site)
		return f.runStatus(func(ctx context.Context, site *Site) error {
			_, err := keep.Finalizer(ctx, liveClient, site, childrenFinalizer, func() error {
				return dataSet.Apply(ctx, liveClient, site, children...)
			})
			return err
		})
	}
}

func TestCleanUpWaitsForLostDataUntilItIsGivenUp(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	f.lose(f.volume("data"), f.password("login"))
	f.create(f.password("login"))
	cleanUp := f.deleteSite()

	err := cleanUp(f.database("1")...)
	f.wantLost(err, "/data is missing")

	f.giveUp(err)
	f.must(cleanUp(f.database("1")...))
	f.wantGone(f.site)
}

func TestDeleteIgnoresTheRecord(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))
	f.lose(f.volume("data"))

	f.must(dataSet.Delete(t.Context(), liveClient, f.site, f.database("1")...))

	f.wantNoConfigMaps()
}

// Cleanups look for the cause of this error, and would otherwise block the namespace's deletion.
// Nothing can be restored in a terminating namespace, so a loss there does not stall, and Apply
// returns the server's error. A dry run detects this case.
func TestLostDataInATerminatingNamespace(t *testing.T) {
	for name, lose := range map[string]func(*fixture, client.Object){
		"missing":     func(f *fixture, pvc client.Object) { f.lose(pvc) },
		"terminating": (*fixture).startDeleting,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileData(f.database("1")...))
			lose(f, f.volume("data"))
			cleanUp := f.deleteSite()
			f.delete(namespaceNamed(f.ns))
			f.waitUntilTrue("the namespace accepts nothing", func() bool {
				return apierrors.IsForbidden(liveClient.Create(t.Context(), f.configMap("probe", ""), client.DryRunAll))
			})

			err := cleanUp(append(f.database("1"), f.configMap("backup", "x"))...)

			if !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
				t.Errorf("got %v, want an error with the cause NamespaceTerminating", err)
			}
		})
	}
}
