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
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// adoptions has each way in which the ConfigMap "home" can become a child. A function stores it, and returns the rule that it needs.
var adoptions = map[string]func(r *rig) keep.Rule{
	"unowned": func(r *rig) keep.Rule {
		r.put(page("home"))
		return keep.Adopt
	},
	"released": func(r *rig) keep.Rule {
		r.must(r.apply(page("home")))
		r.edit(page("home"), dropOwners)
		return keep.Adopt
	},
	"retained": func(r *rig) keep.Rule {
		r.must(r.apply(keep.With(page("home"), keep.Retain)))
		return ""
	},
	"orphaned": func(r *rig) keep.Rule {
		earlier := &Site{ObjectMeta: named("blog")}
		earlier.UID = "earlier"
		r.must(r.set.Apply(r.t.Context(), r, earlier, page("home")))
		r.edit(page("home"), dropOwners)
		return ""
	},
}

// eachAdoption runs a test for each of adoptions, with and without the rule Once. write is the request that adopts.
func eachAdoption(t *testing.T, test func(r *rig, child client.Object, write string)) {
	for name, prepare := range adoptions {
		for verb, once := range map[string]keep.Rule{"apply": "", "patch": keep.Once} {
			withRig(t, name+"/"+verb, func(r *rig) { test(r, keep.With(pageWith("home", "ours"), prepare(r), once), verb+" ConfigMap home") })
		}
	}
}

// The garbage collector would delete an object that is given to a deleted owner. The operator's copy of the owner shows nothing.
func TestDeletedOwnerAdoptsNothing(t *testing.T) {
	eachAdoption(t, func(r *rig, child client.Object, _ string) {
		before := r.load(page("home"))
		r.freezeCache(r.site, before)
		for _, step := range []func(client.Object){r.remove, func(site client.Object) { r.edit(site, dropFinalizers) }, r.put} {
			step(&Site{ObjectMeta: named("blog")})
			r.wantReason(r.apply(child), "Deleting")
			r.wantUnchanged(before)
		}
	})
}

func TestAdoptionWaitsForTheServer(t *testing.T) {
	eachAdoption(t, func(r *rig, child client.Object, write string) {
		before := r.load(page("home"))
		for _, request := range []string{"live get Site blog", "live get ConfigMap home", write} {
			r.fail(request, errUnavailable)
			r.wantUnavailable(r.apply(child))
			r.wantUnchanged(before)
			clear(r.before)
		}
		r.must(r.apply(child))
		r.wantOwners(page("home"), "blog")
	})
}

func TestQuickerOwnerKeepsTheObject(t *testing.T) {
	eachAdoption(t, func(r *rig, child client.Object, write string) {
		theirs := page("home")
		r.once(write, func() { r.edit(theirs, otherOwner) })
		r.wantReason(r.apply(child), "NameTaken")
		r.wantUnchanged(theirs)
	})
}

func TestDeletedObjectIsNotAdopted(t *testing.T) {
	eachAdoption(t, func(r *rig, child client.Object, _ string) {
		r.edit(page("home"), otherFinalizer)
		r.remove(page("home"))
		wantError(r.t, r.apply(child), "still being deleted")
		r.wantOwners(page("home"))
	})
}

func TestAdoptionGivesUpAfterFiveConflicts(t *testing.T) {
	eachAdoption(t, func(r *rig, child client.Object, write string) {
		tries := 0

		r.expect(write, func() error {
			tries++
			r.edit(page("home"), fmt.Sprintf(`{"data":{"count":"%d"}}`, tries))
			return nil
		})

		err := r.apply(child)
		if !apierrors.IsConflict(err) || tries != 5 {
			r.t.Errorf("got %v after %d tries, want a Conflict after 5", err, tries)
		}
	})
}

// Other controllers often write under the same name as the operator.
func TestAdoptionKeepsFinalizersAndOtherOwners(t *testing.T) {
	for _, rule := range []keep.Rule{"", keep.Once} {
		withRig(t, string(rule), func(r *rig) {
			old, home := pageWith("home", "old"), page("home")
			old.Finalizers = []string{"example.com/other"}
			for _, name := range []string{"first", "second"} {
				old.OwnerReferences = append(old.OwnerReferences, metav1.OwnerReference{Kind: "Pod", Name: name, UID: types.UID(name)})
			}
			r.must(r.Create(r.t.Context(), old, client.FieldOwner(r.set.FieldOwner)))

			r.must(r.apply(keep.With(home, keep.Adopt, rule)))

			r.wantOwners(page("home"), "blog", "first", "second")
			expect.Equal(r.t, "finalizers", home.Finalizers, []string{"example.com/other"})
			expect.Equal(r.t, "the old text stays", home.Data["text"] == "old", rule == keep.Once)
		})
	}
}

func TestStaleCacheTakesNobodysObject(t *testing.T) {
	withRig(t, "it shows a free name", func(r *rig) {
		theirs := page("home")
		r.freezeCache()
		r.put(theirs)
		r.wantReason(r.apply(page("home")), "NameTaken")
		r.wantUnchanged(theirs)
	})
	withRig(t, "it shows a child that is gone", func(r *rig) {
		theirs := page("home")
		r.must(r.apply(page("home")))
		r.freezeCache(page("home"))
		r.remove(page("home"))
		r.put(theirs)
		r.wantReason(r.apply(page("home")), "NameTaken")
		r.wantUnchanged(theirs)
	})
	withRig(t, "it shows a child that the garbage collector has released", func(r *rig) {
		r.must(r.apply(page("home")))
		r.freezeCache(page("home"))
		r.remove(r.site)
		r.load(r.site)
		r.edit(page("home"), dropOwners)
		r.wantReason(r.apply(page("home")), "NameTaken")
		r.wantOwners(page("home"))
	})
}

// A Job that is deleted after its run would be created and run again.
func TestAdoptedJobLosesItsTTL(t *testing.T) {
	withRig(t, "Once", func(r *rig) {
		job := &batchv1.Job{ObjectMeta: named("migrate"), Spec: batchv1.JobSpec{Template: podsOf("db"), TTLSecondsAfterFinished: new(int32(60))}}
		r.put(job.DeepCopy())
		r.must(r.apply(keep.With(job, keep.Adopt, keep.Once)))
		r.wantUnchanged(job)
		if job.Spec.TTLSecondsAfterFinished != nil {
			r.t.Error("the Job still has its TTL")
		}
	})
}

func TestAdviceForATakenName(t *testing.T) {
	labeled := page("home")
	labeled.Labels = map[string]string{"wherry.dev/owner": "other"}

	for want, theirs := range map[string]client.Object{
		"or give it a controller reference": page("home"), "another owner: use another name": labeled, "blog: use another name": teamPVC(),
	} {
		withRig(t, want, func(r *rig) {
			r.put(theirs.DeepCopyObject().(client.Object))

			err := r.apply(theirs)

			if !strings.HasSuffix(fmt.Sprint(err), want) {
				r.t.Errorf("got %v, want it to end with %q", err, want)
			}
		})
	}
}

func TestAdoptionWithOnceWritesOnlyTheMarks(t *testing.T) {
	withRig(t, "without the verb get", func(r *rig) {
		created, adopted := page("home"), pageWith("home", "new")
		r.must(r.apply(created))
		r.remove(page("home"))
		r.put(pageWith("home", "old"))
		r.fail("live get ConfigMap home", apierrors.NewForbidden(schema.GroupResource{}, "home", errors.New("no role")))
		adopted.OwnerReferences = []metav1.OwnerReference{{Kind: "Pod", Name: "other", UID: "other"}}

		r.must(r.apply(keep.With(adopted, keep.Adopt, keep.Once)))

		expect.Equal(r.t, "labels", adopted.Labels, created.Labels)
		expect.Equal(r.t, "text", adopted.Data["text"], "old")
		expect.Equal(r.t, "the patch has the other owner", strings.Contains(r.patches["patch"], "other"), false)
		r.wantOwners(adopted, "blog")
	})
	withRig(t, "a policy rejects that", func(r *rig) {
		old := pageWith("home", "old")
		r.createByHand(old)

		r.fail("patch ConfigMap home", errDenied)

		r.wantReason(r.apply(keep.With(pageWith("home", "new"), keep.Once)), "Refused")
		r.wantUnchanged(old)
	})
}

func TestInterruptedTakeOverIsFinished(t *testing.T) {
	for _, labels := range []map[string]string{{"old": "x"}, {"old": "x", "wherry.dev/children": "copied"}} {
		withRig(t, fmt.Sprint(labels), func(r *rig) {
			old, home := pageWith("home", "old"), page("home")
			old.Labels = maps.Clone(labels)
			r.createByHand(old)

			r.fail("patch ConfigMap home", errDenied)
			r.wantReason(r.apply(page("home")), "Refused")
			if got := r.load(old).GetLabels(); len(got) != len(labels)+1 {
				r.t.Errorf("got the labels %v, want only that of the owner added", got)
			}

			clear(r.before)
			r.must(r.apply(home))
			if len(home.Data) > 0 || len(home.Labels) != 2 {
				r.t.Errorf("got the data %v and the labels %v, want no data and only keep's two labels", home.Data, home.Labels)
			}
		})
	}
}

func TestTakenNameOfDataAdvisesNoReference(t *testing.T) {
	withRig(t, "PVC", func(r *rig) {
		r.put(pvcOf("default", "data", "1Gi"))

		got := fmt.Sprint(r.apply(pvcOf("default", "data", "1Gi")))

		const want = "PersistentVolumeClaim default/data: the object exists and is not controlled by Site blog: use another name"
		if got != want {
			r.t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}
