// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// setCall is a call of Apply for a set that has some kinds.
type setCall struct {
	kinds    []client.ObjectList
	children []client.Object
}

// applySets makes the calls in one reconcile, each for another set.
func (r *rig) applySets(calls ...setCall) (failed error) {
	_, err := keep.Status(r.t.Context(), r, r.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
		for i, call := range calls {
			set := keep.Children{FieldOwner: fmt.Sprint("set-", i), Kinds: call.kinds, Anywhere: true}
			failed = errors.Join(failed, set.Apply(ctx, r, site, call.children...))
		}
		return reconcile.Result{}, nil
	})
	r.must(err)
	return failed
}

func TestOnlyEqualRetainedChildrenCanBeInTwoSets(t *testing.T) {
	for name, test := range map[string]struct {
		first, second client.Object
		shared        bool
	}{
		"not retained":        {first: page("home"), second: page("home"), shared: false},
		"the first retained":  {first: keep.With(page("home"), keep.Retain), second: page("home"), shared: false},
		"the second retained": {first: page("home"), second: keep.With(page("home"), keep.Retain), shared: false},
		"equal": {
			first: keep.With(pageWith("home", "1"), keep.Retain), second: keep.With(pageWith("home", "1"), keep.Retain), shared: true,
		},
		"different": {
			first: keep.With(pageWith("home", "1"), keep.Retain), second: keep.With(pageWith("home", "2"), keep.Retain), shared: false,
		},
		"different, Once": {
			first: keep.With(pageWith("home", "1"), keep.Retain), second: keep.With(pageWith("home", "2"), keep.Retain, keep.Once),
			shared: true,
		},
	} {
		withRig(t, name, func(r *rig) {
			err := r.applySets(setCall{pages.Kinds, []client.Object{page("a"), test.first}}, setCall{pages.Kinds, []client.Object{test.second}})
			if test.shared {
				r.must(err)
				return
			}

			wantError(r.t, err, `also in the set "set-0"`)
			if r.load(page("home")).GetResourceVersion() != test.first.GetResourceVersion() {
				r.t.Error("the second set has written the child")
			}
		})
	}
}

// The owner is cluster-scoped, so the garbage collector would delete the Namespace with it.
func TestNamespaceIsRetainedForAnotherSet(t *testing.T) {
	for _, namespaceFirst := range []bool{true, false} {
		for _, knowsPVCs := range []bool{true, false} {
			withRig(t, fmt.Sprintf("Namespace first=%t,its set has PVCs=%t", namespaceFirst, knowsPVCs), func(r *rig) {
				r.site = &Site{ObjectMeta: metav1.ObjectMeta{Name: "global"}}
				r.put(r.site)
				calls := []setCall{{r.set.Kinds, []client.Object{teamNamespace()}}, {r.set.Kinds, []client.Object{keep.With(teamPVC(), keep.Retain)}}}
				if !knowsPVCs {
					calls[0].kinds = []client.ObjectList{&corev1.NamespaceList{}}
				}
				if !namespaceFirst {
					slices.Reverse(calls)
				}

				err := r.applySets(calls...)
				if !knowsPVCs {
					wantError(r.t, err, "add PersistentVolumeClaim to the Kinds")
					return
				}

				r.must(err)
				r.wantOwners(teamNamespace())
			})
		}
	}
}

func TestCRDStaysForARetainedObject(t *testing.T) {
	crd := func(kind string) *unstructured.Unstructured {
		return objectOf(t, fmt.Sprintf(`"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
			"metadata":{"name":"%ss.example.com"},"spec":{"group":"example.com","names":{"kind":%q}}`, strings.ToLower(kind), kind))
	}
	eachPruning(t, "two CRDs", func(r *rig, prune func(...client.Object) error) {
		backup := objectOf(r.t, `"apiVersion":"example.com/v1","kind":"Backup","metadata":{"namespace":"team","name":"b"}`)
		for _, obj := range []*unstructured.Unstructured{crd("Backup"), backup} {
			list := &unstructured.UnstructuredList{}
			list.SetGroupVersionKind(apiutil.ListKind(obj.GroupVersionKind()))
			r.set.Kinds = append(r.set.Kinds, list)
		}
		r.must(r.apply(crd("Backup"), crd("Report")))
		backup.SetLabels(map[string]string{"wherry.dev/children": "retained"})
		r.put(backup)
		r.fail("live list Backup", errDenied)
		wantError(r.t, prune(), "look for retained objects of kind Backup")
		clear(r.before)
		r.before["live list ConfigMap"] = func() error { return errUnavailable } // other kinds do not matter
		r.must(prune())
		r.load(crd("Backup"))
		r.wantGone(crd("Report"))
	})
}

func TestKindsThatCannotHaveChildrenDoNotStopPruning(t *testing.T) {
	eachPruning(t, "missing or forbidden", func(r *rig, prune func(...client.Object) error) {
		r.must(r.apply(teamNamespace(), statefulSetOf("1Gi")))
		r.fail("list ConfigMap", &meta.NoKindMatchError{})
		r.fail("list Service", apierrors.NewNotFound(schema.GroupResource{}, ""))
		r.fail("live list Job", apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role in this namespace")))
		r.must(prune())
		r.wantGone(teamNamespace())
		r.wantGone(statefulSetOf("1Gi"))
	})
}

func TestChildThatNothingWouldDeleteIsReported(t *testing.T) {
	withRig(t, "elsewhere, without a finalizer", func(r *rig) {
		r.site.Finalizers = nil
		wantError(r.t, r.apply(teamPVC()), "call keep.Finalizer first")
		r.wantGone(teamPVC())
		r.must(r.apply(keep.With(teamPVC(), keep.Retain)))
	})
	withRig(t, "hidden by the cache", func(r *rig) {
		r.freezeCache()
		r.must(r.apply(page("home")))
		wantError(r.t, r.apply(page("home")), "the cache does not show it")
	})
}

// A policy rejects every write to the child of an earlier release until its content is corrected.
func TestChildThatAPolicyRejectsIsTakenOver(t *testing.T) {
	for rule, owners := range map[keep.Rule][]string{"": {"blog"}, keep.Retain: nil} {
		withRig(t, string(rule), func(r *rig) {
			old, home := pageWith("home", "forbidden"), pageWith("home", "allowed")
			old.Data["dropped"] = "x"
			r.must(controllerutil.SetControllerReference(r.site, old, r.Scheme()))
			r.must(r.Create(r.t.Context(), old, client.FieldOwner(r.set.FieldOwner)))
			r.fail("patch ConfigMap home", errDenied)
			r.once("apply ConfigMap home", func() { clear(r.before) })

			r.must(r.apply(keep.With(home, rule)))

			r.wantOwners(home, owners...)
			expect.Equal(r.t, "data", home.Data, map[string]string{"text": "allowed"})
		})
	}
}

func TestSecondCallDeletesNothingThatWouldBeLost(t *testing.T) {
	deletesPVCs := statefulSetOf("1Gi")
	deletesPVCs.Spec.PersistentVolumeClaimRetentionPolicy = &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{WhenDeleted: "Delete"}

	for name, child := range map[string]client.Object{
		"Once":                                keep.With(page("home"), keep.Once),
		"Initial":                             keep.With(page("home"), keep.Initial("data.a")),
		"a StatefulSet that deletes its PVCs": deletesPVCs,
		"a PVC":                               teamPVC(),
	} {
		withRig(t, name, func(r *rig) {
			r.ctx = applied.Ensure(r.ctx)

			r.must(r.apply(page("first"), child))
			wantError(r.t, r.apply(page("first")), "two calls of Apply")
			r.must(r.set.Apply(r.ctx, r, &Site{ObjectMeta: named("blog")})) // with another UID
			r.must(keep.Children{FieldOwner: "other", Kinds: r.set.Kinds}.Apply(r.ctx, r, r.site))
		})
	}
}

func TestLoopOfTwoCallsIsStoppedUntilTheSpecChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, site := newSite()
		loops := &applied.Loops{}

		for i, step := range []struct {
			generation   int64
			wantRejected bool
		}{
			{generation: 1}, {generation: 1}, {generation: 1}, {generation: 1, wantRejected: true}, {generation: 2},
		} {
			site.Generation = step.generation
			ctx := context.WithValue(t.Context(), applied.Key{}, &applied.Calls{Loops: loops})
			must(t, pages.Apply(ctx, c, site, page("home")))
			must(t, pages.Apply(ctx, c, &Site{ObjectMeta: named("shop")}, page("cart")))
			err := pages.Apply(ctx, c, site)
			expect.Equal(t, fmt.Sprintf("reconcile %d is rejected (%v)", i+1, err), err != nil, step.wantRejected)
		}
	})
}
