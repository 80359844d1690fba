// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An operator can pass a StatefulSet's claims as its own children. If one is lost, the StatefulSet
// makes an empty one under the same name, which must not count as a restore.

func (f *fixture) reconcileWithClaim(rules ...keep.Rule) error {
	f.Helper()
	return f.reconcileBroker(retained(f.claim(0), rules...), f.broker(1, "db:1"))
}

func TestEmptyClaimFromATemplateIsNoRestore(t *testing.T) {
	for name, test := range map[string]struct {
		rule      keep.Rule
		afterward func(*fixture)
	}{
		"ordinary":                {afterward: func(*fixture) {}},
		"the StatefulSet is gone": {afterward: func(f *fixture) { f.delete(f.getStatefulSet()) }},
		"Adopt, for a restored owner": {rule: keep.Adopt, afterward: func(f *fixture) {
			f.delete(f.getStatefulSet())
			f.copySite(f.site, "a")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileWithClaim(test.rule))
			f.lose(f.claim(0))
			empty := f.claim(0)
			f.create(empty)
			test.afterward(f)

			f.wantLost(f.reconcileWithClaim(test.rule), "/data-db-0 was lost")
			err := f.reconcileWithClaim(test.rule)
			f.wantLost(err, "/data-db-0 was lost")

			f.giveUp(err)
			f.must(f.reconcileWithClaim(test.rule))
			expect.Equal(t, "UID", f.getPVC("data-db-0").UID, empty.UID)

			// The annotation hides no later loss.
			f.lose(f.claim(0))
			f.create(f.claim(0))
			f.wantLost(f.reconcileWithClaim(test.rule), "/data-db-0 was lost")
		})
	}
}

func TestEmptyClaimOfAStatefulSetInAnotherCallIsNoRestore(t *testing.T) {
	f := newFixture(t)
	f.create(f.broker(1, "db:1"))
	f.must(f.reconcileData(retained(f.claim(0))))
	f.lose(f.claim(0))
	f.create(f.claim(0))

	err := f.reconcileSet(f.clientFailingToList("StatefulSet"), dataSet, retained(f.claim(0)))

	f.wantState(err, "Reconciling/Retrying")
	f.wantLost(f.reconcileData(retained(f.claim(0))), "/data-db-0 was lost")
}

func TestClaimWithRecreateIsTakenFromItsStatefulSet(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileWithClaim(keep.Recreate))
	f.lose(f.claim(0))
	f.create(f.claim(0))

	f.must(f.reconcileWithClaim(keep.Recreate))

	expect.Equal(t, "label", f.getPVC("data-db-0").Labels["wherry.dev/children"], "retained")
}

func TestClaimOfAStrangersStatefulSetIsNotTaken(t *testing.T) {
	f := newFixture(t)
	f.create(f.broker(1, "db:1"))
	f.create(f.claim(0))

	f.wantStalled(f.reconcileData(retained(f.claim(0), keep.Recreate)), "NameTaken", anyMessage)
}

func TestRestoredClaimNeedsNoPerson(t *testing.T) {
	for name, restored := range map[string]func(*fixture) *corev1.PersistentVolumeClaim{
		"from a snapshot":               func(f *fixture) *corev1.PersistentVolumeClaim { return f.claimFromSnapshot(0) },
		"without the selector's labels": func(f *fixture) *corev1.PersistentVolumeClaim { return f.volume("data-db-0") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileWithClaim())
			f.lose(f.claim(0))
			f.create(restored(f))

			f.must(f.reconcileWithClaim())
		})
	}
}

func TestNameOfAClaimAloneProvesNothing(t *testing.T) {
	for name, newClient := range map[string]func(*fixture) client.Client{
		"no StatefulSet makes it":          func(*fixture) client.Client { return liveClient },
		"the role cannot see StatefulSets": func(f *fixture) client.Client { return f.clientWithoutList("statefulsets") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c, set := newClient(f), childSet(&corev1.PersistentVolumeClaimList{})
			f.must(f.reconcileSet(c, set, retained(f.claim(123))))
			f.lose(f.claim(123))
			f.create(f.claim(123))

			f.must(f.reconcileSet(c, set, retained(f.claim(123))))
		})
	}
}
