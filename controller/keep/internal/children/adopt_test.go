// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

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
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the Site "blog" applies a child whose name an existing object already has. The
// fixture names requests by verb, kind and name; a "live get" bypasses the cache.

// adoptableStates lists the states from which the ConfigMap "home" can become a child. Each
// function stores the ConfigMap, and returns the rule that is needed to adopt it.
var adoptableStates = map[string]func(f *keeptest.Fixture) keep.Rule{
	"never owned": func(f *keeptest.Fixture) keep.Rule {
		f.CreateAsUser(keeptest.ConfigMap("home"))
		return keep.Adopt
	},
	"owner reference removed": func(f *keeptest.Fixture) keep.Rule {
		f.MustApply(keeptest.ConfigMap("home"))
		f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners)
		return keep.Adopt
	},
	"retained": func(f *keeptest.Fixture) keep.Rule {
		f.MustApply(keeptest.Retained(keeptest.ConfigMap("home")))
		return keeptest.NoRule
	},
	"orphaned by an earlier Site of the same name": func(f *keeptest.Fixture) keep.Rule {
		earlier := keeptest.SiteNamed("blog")
		earlier.UID = "earlier"
		keeptest.Must(f.T, f.Set.Apply(f.T.Context(), f, earlier, keeptest.ConfigMap("home")))
		f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners)
		return keeptest.NoRule
	},
}

type adoptionCase struct {
	child        client.Object // the desired ConfigMap, with its rules
	writeRequest string        // the request that adopts it
}

// forEachAdoption runs test for each of adoptableStates, with and without the rule Once.
func forEachAdoption(t *testing.T, test func(*testing.T, *keeptest.Fixture, adoptionCase)) {
	for name, store := range adoptableStates {
		for verb, updateRule := range map[string]keep.Rule{"apply": keeptest.NoRule, "patch": keep.Once} {
			t.Run(name+"/"+verb, func(t *testing.T) {
				f := keeptest.NewFixture(t)
				adoptionRule := store(f)
				child := keep.With(keeptest.ConfigMapWithText("home", "ours"), adoptionRule, updateRule)
				test(t, f, adoptionCase{child: child, writeRequest: verb + " ConfigMap home"})
			})
		}
	}
}

// The garbage collector would delete an object that a deleted owner adopts. Neither the cache nor
// the operator's copy of the Site shows the deletion here, so Apply has to ask the server.
func TestDeletedOwnerAdoptsNothing(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *keeptest.Fixture, tc adoptionCase) {
		existing := f.Reload(keeptest.ConfigMap("home"))
		f.FreezeCacheWith(f.Site, existing)

		// The Site is terminating.
		f.DeleteAsUser(keeptest.SiteNamed("blog"))
		keeptest.WantReason(t, f.ApplyChildren(tc.child), "Deleting")
		f.WantUnchanged(existing)

		// The Site is gone.
		f.PatchAsUser(keeptest.SiteNamed("blog"), keeptest.RemoveFinalizers)
		keeptest.WantReason(t, f.ApplyChildren(tc.child), "Deleting")
		f.WantUnchanged(existing)

		// Another Site has its name.
		f.CreateAsUser(keeptest.SiteNamed("blog"))
		keeptest.WantReason(t, f.ApplyChildren(tc.child), "Deleting")
		f.WantUnchanged(existing)
	})
}

// If any request of an adoption fails, the object stays as it is until a retry succeeds.
func TestAdoptionWaitsForTheServer(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *keeptest.Fixture, tc adoptionCase) {
		existing := f.Reload(keeptest.ConfigMap("home"))

		for _, request := range []string{"live get Site blog", "live get ConfigMap home", tc.writeRequest} {
			f.FailRequest(request, keeptest.ErrUnavailable)
			keeptest.WantUnavailable(t, f.ApplyChildren(tc.child))
			f.WantUnchanged(existing)
			f.StopFailing()
		}

		f.MustApply(tc.child)
		f.WantOwners(keeptest.ConfigMap("home"), "blog")
	})
}

// Another controller that adopts the object between our read and our write wins.
func TestQuickerOwnerKeepsTheObject(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *keeptest.Fixture, tc adoptionCase) {
		theirs := keeptest.ConfigMap("home")
		f.BeforeNext(tc.writeRequest, func() { f.PatchAsUser(theirs, keeptest.SetOtherController) })

		err := f.ApplyChildren(tc.child)

		keeptest.WantReason(t, err, "NameTaken")
		f.WantUnchanged(theirs)
	})
}

func TestDeletedObjectIsNotAdopted(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *keeptest.Fixture, tc adoptionCase) {
		f.MakeTerminating(keeptest.ConfigMap("home"))

		err := f.ApplyChildren(tc.child)

		keeptest.WantError(t, err, "still being deleted")
		f.WantNoOwners(keeptest.ConfigMap("home"))
	})
}

func TestAdoptionGivesUpAfterFiveConflicts(t *testing.T) {
	forEachAdoption(t, func(t *testing.T, f *keeptest.Fixture, tc adoptionCase) {
		attempts := 0
		f.OnRequest(tc.writeRequest, func() error {
			attempts++
			f.PatchAsUser(keeptest.ConfigMap("home"), fmt.Sprintf(`{"data":{"count":"%d"}}`, attempts))
			return nil
		})

		err := f.ApplyChildren(tc.child)

		keeptest.WantConflict(t, err)
		expect.Equal(t, "attempts", attempts, 5)
	})
}

// Adoption removes the fields that were written under the operator's field manager. Finalizers and
// owner references must stay, because other controllers often use the same manager name.
func TestAdoptionKeepsFinalizersAndOtherOwners(t *testing.T) {
	for rule, wantText := range map[keep.Rule]string{keeptest.NoRule: "", keep.Once: "old"} {
		t.Run("rule="+string(rule), func(t *testing.T) {
			f := keeptest.NewFixture(t)
			existing := keeptest.ConfigMapWithText("home", "old")
			existing.Finalizers = []string{"example.com/other"}
			existing.OwnerReferences = []metav1.OwnerReference{
				{Kind: "Pod", Name: "first", UID: "first"},
				{Kind: "Pod", Name: "second", UID: "second"},
			}
			keeptest.Must(t, f.Create(t.Context(), existing, client.FieldOwner(f.Set.FieldOwner)))
			child := keeptest.ConfigMap("home")

			f.MustApply(keep.With(child, keep.Adopt, rule))

			f.WantOwners(keeptest.ConfigMap("home"), "blog", "first", "second")
			expect.Equal(t, "finalizers", child.Finalizers, []string{"example.com/other"})
			expect.Equal(t, "text", child.Data["text"], wantText)
		})
	}
}

// Whatever a stale cache shows, Apply must not write to an object that is not its child.
func TestStaleCacheTakesNobodysObject(t *testing.T) {
	t.Run("the cache shows a free name", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.FreezeEmptyCache()
		theirs := keeptest.ConfigMap("home")
		f.CreateAsUser(theirs)

		err := f.ApplyChildren(keeptest.ConfigMap("home"))

		keeptest.WantReason(t, err, "NameTaken")
		f.WantUnchanged(theirs)
	})
	t.Run("the cache shows a child that is gone", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		f.FreezeCacheWith(keeptest.ConfigMap("home"))
		f.DeleteAsUser(keeptest.ConfigMap("home"))
		theirs := keeptest.ConfigMap("home")
		f.CreateAsUser(theirs)

		err := f.ApplyChildren(keeptest.ConfigMap("home"))

		keeptest.WantReason(t, err, "NameTaken")
		f.WantUnchanged(theirs)
	})
	t.Run("the cache shows a child that has since been orphaned", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		f.FreezeCacheWith(keeptest.ConfigMap("home"))
		f.StartDeletingSite()
		f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners)

		err := f.ApplyChildren(keeptest.ConfigMap("home"))

		keeptest.WantReason(t, err, "NameTaken")
		f.WantNoOwners(keeptest.ConfigMap("home"))
	})
}

// A Job that is deleted after its run would be created and run again.
func TestAdoptedJobLosesItsTTL(t *testing.T) {
	f := keeptest.NewFixture(t)
	job := &batchv1.Job{ObjectMeta: keeptest.Named("migrate")}
	job.Spec = batchv1.JobSpec{Template: keeptest.PodTemplate("db"), TTLSecondsAfterFinished: new(int32(60))}
	f.CreateAsUser(job.DeepCopy())

	f.MustApply(keep.With(job, keep.Adopt, keep.Once))

	f.WantUnchanged(job) // Apply has filled job with the stored version
	expect.Equal(t, "ttlSecondsAfterFinished", job.Spec.TTLSecondsAfterFinished, nil)
}

// The error suggests a controller reference only where that would help.
func TestAdviceForATakenName(t *testing.T) {
	labeled := keeptest.ConfigMap("home")
	labeled.Labels = map[string]string{keeptest.OwnerLabel: "other"}
	tests := map[string]struct {
		existing   client.Object
		wantSuffix string
	}{
		"unowned":           {existing: keeptest.ConfigMap("home"), wantSuffix: "or give it a controller reference"},
		"another owner":     {existing: labeled, wantSuffix: "another owner: use another name"},
		"another namespace": {existing: keeptest.TeamPVC(), wantSuffix: "blog: use another name"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.CreateAsUser(keeptest.Clone(tc.existing))

			err := f.ApplyChildren(tc.existing)

			if !strings.HasSuffix(fmt.Sprint(err), tc.wantSuffix) {
				t.Errorf("got %v, want it to end with %q", err, tc.wantSuffix)
			}
		})
	}
}

// With a controller reference, somebody else's PVC would be deleted together with the Site.
func TestTakenNameOfDataAdvisesNoReference(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.CreateAsUser(keeptest.NewPVC("default", "data", "1Gi"))

	err := f.ApplyChildren(keeptest.NewPVC("default", "data", "1Gi"))

	expect.Equal(t, "error", fmt.Sprint(err), "PersistentVolumeClaim default/data: "+
		"the object exists and is not controlled by Site blog: use another name")
}

// With Once, adoption adds keep's labels and the controller reference, and changes nothing else.
func TestAdoptionWithOnceWritesOnlyTheMarks(t *testing.T) {
	t.Run("without permission to get the object", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		ordinaryChild := keeptest.ConfigMap("home") // shows which labels to expect
		f.MustApply(ordinaryChild)
		f.DeleteAsUser(keeptest.ConfigMap("home"))
		f.CreateAsUser(keeptest.ConfigMapWithText("home", "old"))
		forbiddenErr := apierrors.NewForbidden(schema.GroupResource{}, "home", errors.New("no role"))
		f.FailRequest("live get ConfigMap home", forbiddenErr)
		adopted := keeptest.ConfigMapWithText("home", "new")
		adopted.OwnerReferences = []metav1.OwnerReference{{Kind: "Pod", Name: "other", UID: "other"}}

		f.MustApply(keep.With(adopted, keep.Adopt, keep.Once))

		expect.Equal(t, "labels", adopted.Labels, ordinaryChild.Labels)
		expect.Equal(t, "text", adopted.Data["text"], "old")
		expect.Equal(t, "patch has the other owner", strings.Contains(f.LastBody["patch"], "other"), false)
		f.WantOwners(adopted, "blog")
	})
	t.Run("a policy denies the patch", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		existing := keeptest.ConfigMapWithText("home", "old")
		f.CreateLegacyChild(existing)
		f.FailRequest("patch ConfigMap home", keeptest.ErrDenied)

		err := f.ApplyChildren(keep.With(keeptest.ConfigMapWithText("home", "new"), keep.Once))

		keeptest.WantReason(t, err, "Refused")
		f.WantUnchanged(existing)
	})
}

// Taking over a child that the operator created without keep needs several writes. If one fails,
// the next Apply must still remove the old fields.
func TestInterruptedTakeOverIsFinished(t *testing.T) {
	for name, oldLabels := range map[string]map[string]string{
		"without a set label":     {"old": "x"},
		"with a copied set label": {"old": "x", keeptest.SetLabel: "copied"},
	} {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			existing := keeptest.ConfigMapWithText("home", "old")
			existing.Labels = maps.Clone(oldLabels)
			f.CreateLegacyChild(existing)

			f.FailRequest("patch ConfigMap home", keeptest.ErrDenied)
			keeptest.WantReason(t, f.ApplyChildren(keeptest.ConfigMap("home")), "Refused")
			f.Reload(existing)
			expect.Equal(t, "labels, with the owner label added", len(existing.Labels), len(oldLabels)+1)

			f.StopFailing()
			child := keeptest.ConfigMap("home")
			f.MustApply(child)
			expect.Equal(t, "keys in data", len(child.Data), 0)
			expect.Equal(t, "labels, only keep's two", len(child.Labels), 2)
		})
	}
}

// A policy may deny every write to an old child until an apply has corrected its content.
func TestChildThatAPolicyRejectsIsTakenOver(t *testing.T) {
	for rule, wantOwners := range map[keep.Rule][]string{keeptest.NoRule: {"blog"}, keep.Retain: nil} {
		t.Run("rule="+string(rule), func(t *testing.T) {
			f := keeptest.NewFixture(t)
			existing := keeptest.ConfigMapWithText("home", "forbidden")
			existing.Data["dropped"] = "x"
			f.CreateLegacyChild(existing)
			f.FailRequest("patch ConfigMap home", keeptest.ErrDenied)
			f.BeforeNext("apply ConfigMap home", f.StopFailing)
			child := keeptest.ConfigMapWithText("home", "allowed")

			f.MustApply(keep.With(child, rule))

			f.WantOwners(child, wantOwners...)
			expect.Equal(t, "data", child.Data, map[string]string{"text": "allowed"})
		})
	}
}
