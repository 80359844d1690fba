// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the Site "blog" applies a child whose name an existing object already has. The
// fixture names requests by verb, kind and name; a "live get" bypasses the cache.

// adoptableStates lists the states from which the ConfigMap "home" can become a child. Each
// function stores the ConfigMap, and returns the rule that is needed to adopt it.
var adoptableStates = map[string]func(f *fixture) keep.Rule{
	"never owned": func(f *fixture) keep.Rule {
		f.createAsUser(configMap("home"))
		return keep.Adopt
	},
	"owner reference removed": func(f *fixture) keep.Rule {
		f.mustApply(configMap("home"))
		f.patchAsUser(configMap("home"), removeOwners)
		return keep.Adopt
	},
	"retained": func(f *fixture) keep.Rule {
		f.mustApply(retained(configMap("home")))
		return noRule
	},
	"orphaned by an earlier Site of the same name": func(f *fixture) keep.Rule {
		earlier := siteNamed("blog")
		earlier.UID = "earlier"
		must(f.t, f.set.Apply(f.t.Context(), f, earlier, configMap("home")))
		f.patchAsUser(configMap("home"), removeOwners)
		return noRule
	},
}

type adoptionCase struct {
	child        client.Object // the desired ConfigMap, with its rules
	writeRequest string        // the request that adopts it
}

// forEachAdoption runs test for each of adoptableStates, with and without the rule Once.
func forEachAdoption(t *testing.T, test func(*testing.T, *fixture, adoptionCase)) {
	for name, store := range adoptableStates {
		for verb, updateRule := range map[string]keep.Rule{"apply": noRule, "patch": keep.Once} {
			t.Run(name+"/"+verb, func(t *testing.T) {
				f := newFixture(t)
				adoptionRule := store(f)
				child := keep.With(configMapWithText("home", "ours"), adoptionRule, updateRule)
				test(t, f, adoptionCase{child: child, writeRequest: verb + " ConfigMap home"})
			})
		}
	}
}

// The garbage collector would delete an object that a deleted owner adopts. Neither the cache nor
// the operator's copy of the Site shows the deletion here, so Apply has to ask the server.
func TestDeletedOwnerAdoptsNothing(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *fixture, tc adoptionCase) {
		existing := f.reload(configMap("home"))
		f.freezeCacheWith(f.site, existing)

		// The Site is terminating.
		f.deleteAsUser(siteNamed("blog"))
		wantReason(t, f.apply(tc.child), "Deleting")
		f.wantUnchanged(existing)

		// The Site is gone.
		f.patchAsUser(siteNamed("blog"), removeFinalizers)
		wantReason(t, f.apply(tc.child), "Deleting")
		f.wantUnchanged(existing)

		// Another Site has its name.
		f.createAsUser(siteNamed("blog"))
		wantReason(t, f.apply(tc.child), "Deleting")
		f.wantUnchanged(existing)
	})
}

// If any request of an adoption fails, the object stays as it is until a retry succeeds.
func TestAdoptionWaitsForTheServer(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *fixture, tc adoptionCase) {
		existing := f.reload(configMap("home"))

		for _, request := range []string{"live get Site blog", "live get ConfigMap home", tc.writeRequest} {
			f.failRequest(request, errUnavailable)
			wantUnavailable(t, f.apply(tc.child))
			f.wantUnchanged(existing)
			f.stopFailing()
		}

		f.mustApply(tc.child)
		f.wantOwners(configMap("home"), "blog")
	})
}

// Another controller that adopts the object between our read and our write wins.
func TestQuickerOwnerKeepsTheObject(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *fixture, tc adoptionCase) {
		theirs := configMap("home")
		f.beforeNext(tc.writeRequest, func() { f.patchAsUser(theirs, setOtherController) })

		err := f.apply(tc.child)

		wantReason(t, err, "NameTaken")
		f.wantUnchanged(theirs)
	})
}

func TestDeletedObjectIsNotAdopted(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *fixture, tc adoptionCase) {
		f.makeTerminating(configMap("home"))

		err := f.apply(tc.child)

		wantError(t, err, "still being deleted")
		f.wantNoOwners(configMap("home"))
	})
}

func TestAdoptionGivesUpAfterFiveConflicts(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *fixture, tc adoptionCase) {
		attempts := 0
		f.onRequest(tc.writeRequest, func() error {
			attempts++
			f.patchAsUser(configMap("home"), fmt.Sprintf(`{"data":{"count":"%d"}}`, attempts))
			return nil
		})

		err := f.apply(tc.child)

		wantConflict(t, err)
		expect.Equal(t, "attempts", attempts, 5)
	})
}

// Adoption removes the fields that were written under the operator's field manager. Finalizers and
// owner references must stay, because other controllers often use the same manager name.
func TestAdoptionKeepsFinalizersAndOtherOwners(t *testing.T) {
	for rule, wantText := range map[keep.Rule]string{noRule: "", keep.Once: "old"} {
		t.Run("rule="+string(rule), func(t *testing.T) {
			f := newFixture(t)
			existing := configMapWithText("home", "old")
			existing.Finalizers = []string{"example.com/other"}
			existing.OwnerReferences = []metav1.OwnerReference{
				{Kind: "Pod", Name: "first", UID: "first"},
				{Kind: "Pod", Name: "second", UID: "second"},
			}
			must(t, f.Create(t.Context(), existing, client.FieldOwner(f.set.FieldOwner)))
			child := configMap("home")

			f.mustApply(keep.With(child, keep.Adopt, rule))

			f.wantOwners(configMap("home"), "blog", "first", "second")
			expect.Equal(t, "finalizers", child.Finalizers, []string{"example.com/other"})
			expect.Equal(t, "text", child.Data["text"], wantText)
		})
	}
}

// Whatever a stale cache shows, Apply must not write to an object that is not its child.
func TestStaleCacheTakesNobodysObject(t *testing.T) {
	t.Run("the cache shows a free name", func(t *testing.T) {
		f := newFixture(t)
		f.freezeEmptyCache()
		theirs := configMap("home")
		f.createAsUser(theirs)

		err := f.apply(configMap("home"))

		wantReason(t, err, "NameTaken")
		f.wantUnchanged(theirs)
	})
	t.Run("the cache shows a child that is gone", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		f.freezeCacheWith(configMap("home"))
		f.deleteAsUser(configMap("home"))
		theirs := configMap("home")
		f.createAsUser(theirs)

		err := f.apply(configMap("home"))

		wantReason(t, err, "NameTaken")
		f.wantUnchanged(theirs)
	})
	t.Run("the cache shows a child that has since been orphaned", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		f.freezeCacheWith(configMap("home"))
		f.startDeletingSite()
		f.patchAsUser(configMap("home"), removeOwners)

		err := f.apply(configMap("home"))

		wantReason(t, err, "NameTaken")
		f.wantNoOwners(configMap("home"))
	})
}

// A Job that is deleted after its run would be created and run again.
func TestAdoptedJobLosesItsTTL(t *testing.T) {
	f := newFixture(t)
	job := &batchv1.Job{ObjectMeta: named("migrate")}
	job.Spec = batchv1.JobSpec{Template: podTemplate("db"), TTLSecondsAfterFinished: new(int32(60))}
	f.createAsUser(job.DeepCopy())

	f.mustApply(keep.With(job, keep.Adopt, keep.Once))

	f.wantUnchanged(job) // Apply has filled job with the stored version
	expect.Equal(t, "ttlSecondsAfterFinished", job.Spec.TTLSecondsAfterFinished, nil)
}

// The error suggests a controller reference only where that would help.
func TestAdviceForATakenName(t *testing.T) {
	labeled := configMap("home")
	labeled.Labels = map[string]string{ownerLabel: "other"}
	tests := map[string]struct {
		existing   client.Object
		wantSuffix string
	}{
		"unowned":           {existing: configMap("home"), wantSuffix: "or give it a controller reference"},
		"another owner":     {existing: labeled, wantSuffix: "another owner: use another name"},
		"another namespace": {existing: teamPVC(), wantSuffix: "blog: use another name"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.createAsUser(clone(tc.existing))

			err := f.apply(tc.existing)

			if !strings.HasSuffix(fmt.Sprint(err), tc.wantSuffix) {
				t.Errorf("got %v, want it to end with %q", err, tc.wantSuffix)
			}
		})
	}
}

// With a controller reference, somebody else's PVC would be deleted together with the Site.
func TestTakenNameOfDataAdvisesNoReference(t *testing.T) {
	f := newFixture(t)
	f.createAsUser(newPVC("default", "data", "1Gi"))

	err := f.apply(newPVC("default", "data", "1Gi"))

	expect.Equal(t, "error", fmt.Sprint(err), "PersistentVolumeClaim default/data: "+
		"the object exists and is not controlled by Site blog: use another name")
}

// With Once, adoption adds keep's labels and the controller reference, and changes nothing else.
func TestAdoptionWithOnceWritesOnlyTheMarks(t *testing.T) {
	t.Run("without permission to get the object", func(t *testing.T) {
		f := newFixture(t)
		ordinaryChild := configMap("home") // shows which labels to expect
		f.mustApply(ordinaryChild)
		f.deleteAsUser(configMap("home"))
		f.createAsUser(configMapWithText("home", "old"))
		forbiddenErr := apierrors.NewForbidden(schema.GroupResource{}, "home", errors.New("no role"))
		f.failRequest("live get ConfigMap home", forbiddenErr)
		adopted := configMapWithText("home", "new")
		adopted.OwnerReferences = []metav1.OwnerReference{{Kind: "Pod", Name: "other", UID: "other"}}

		f.mustApply(keep.With(adopted, keep.Adopt, keep.Once))

		expect.Equal(t, "labels", adopted.Labels, ordinaryChild.Labels)
		expect.Equal(t, "text", adopted.Data["text"], "old")
		expect.Equal(t, "patch has the other owner", strings.Contains(f.lastBody["patch"], "other"), false)
		f.wantOwners(adopted, "blog")
	})
	t.Run("a policy denies the patch", func(t *testing.T) {
		f := newFixture(t)
		existing := configMapWithText("home", "old")
		f.createLegacyChild(existing)
		f.failRequest("patch ConfigMap home", errDenied)

		err := f.apply(keep.With(configMapWithText("home", "new"), keep.Once))

		wantReason(t, err, "Refused")
		f.wantUnchanged(existing)
	})
}

// Taking over a child that the operator created without keep needs several writes. If one fails,
// the next Apply must still remove the old fields.
func TestInterruptedTakeOverIsFinished(t *testing.T) {
	for name, oldLabels := range map[string]map[string]string{
		"without a set label":     {"old": "x"},
		"with a copied set label": {"old": "x", setLabel: "copied"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			existing := configMapWithText("home", "old")
			existing.Labels = maps.Clone(oldLabels)
			f.createLegacyChild(existing)

			f.failRequest("patch ConfigMap home", errDenied)
			wantReason(t, f.apply(configMap("home")), "Refused")
			f.reload(existing)
			expect.Equal(t, "labels, with the owner label added", len(existing.Labels), len(oldLabels)+1)

			f.stopFailing()
			child := configMap("home")
			f.mustApply(child)
			expect.Equal(t, "keys in data", len(child.Data), 0)
			expect.Equal(t, "labels, only keep's two", len(child.Labels), 2)
		})
	}
}

// A policy may deny every write to an old child until an apply has corrected its content.
func TestChildThatAPolicyRejectsIsTakenOver(t *testing.T) {
	for rule, wantOwners := range map[keep.Rule][]string{noRule: {"blog"}, keep.Retain: nil} {
		t.Run("rule="+string(rule), func(t *testing.T) {
			f := newFixture(t)
			existing := configMapWithText("home", "forbidden")
			existing.Data["dropped"] = "x"
			f.createLegacyChild(existing)
			f.failRequest("patch ConfigMap home", errDenied)
			f.beforeNext("apply ConfigMap home", f.stopFailing)
			child := configMapWithText("home", "allowed")

			f.mustApply(keep.With(child, rule))

			f.wantOwners(child, wantOwners...)
			expect.Equal(t, "data", child.Data, map[string]string{"text": "allowed"})
		})
	}
}
