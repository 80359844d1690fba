// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
)

const (
	namespaceYAML = `{apiVersion: v1, kind: Namespace, metadata: {name: NS-inner}}`
	crdYAML       = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.NS.example.com}, spec: {
		group: NS.example.com, scope: Namespaced, names: {kind: Thing, plural: things},
		versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`
	thingYAML = `{apiVersion: NS.example.com/v1, kind: Thing, metadata: {name: a}}`
)

// holders has objects that take another one with them when they are deleted.
var holders = map[string]struct{ holder, held string }{
	"Namespace": {namespaceYAML, strings.Replace(claimYAML, "name: data", "name: data, namespace: NS-inner", 1)},
	"CRD":       {crdYAML, thingYAML},
}

// withHolders returns a set for the kinds in holders, and an owner that can have references from all of them.
func (f *fixture) withHolders() (keep.Children, client.Object) {
	owner := &corev1.Namespace{}
	owner.Name = f.ns
	f.exists(owner)
	return setOf(&corev1.NamespaceList{}, &corev1.PersistentVolumeClaimList{},
		unstructuredList("apiextensions.k8s.io/v1", "CustomResourceDefinitionList"), unstructuredList(f.ns+".example.com/v1", "ThingList")), owner
}

func (f *fixture) wantOutlivesOwner(text string) {
	f.Helper()
	obj := f.stored(text)
	f.wantDeleting(obj, false)
	f.equal(len(obj.GetOwnerReferences()), 0)
}

func TestRetainedChildKeepsItsHolder(t *testing.T) {
	for name, test := range holders {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			set, owner := f.withHolders()
			apply := func(children ...client.Object) error { return set.Apply(t.Context(), live, owner, children...) }
			f.untilSuccess(func() error { return apply(f.object(test.holder), f.object(test.held)) })

			f.must(apply(f.object(test.holder), keep.With(f.object(test.held), keep.Retain)))
			f.wantOutlivesOwner(test.holder)
			f.must(apply(f.object(test.holder)))
			f.wantOutlivesOwner(test.holder)

			for range 2 { // the holder follows one call later
				f.must(apply(f.object(test.holder), f.object(test.held)))
			}
			f.equal(len(f.stored(test.holder).GetOwnerReferences()), 1)

			f.must(apply(keep.With(f.object(test.held), keep.Retain)))
			f.wantOutlivesOwner(test.holder)
			f.must(set.Delete(t.Context(), live, owner))
			f.wantOutlivesOwner(test.holder)
			f.wantOutlivesOwner(test.held)
		})
	}
}

func TestDeleteKeepsTheHolderOfARetainedChild(t *testing.T) {
	for name, test := range holders {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			set, owner := f.withHolders()
			f.untilSuccess(func() error {
				return set.Apply(t.Context(), live, owner, f.object(test.holder), f.object(test.held))
			})
			f.must(set.Delete(t.Context(), live, owner, keep.With(f.object(test.held), keep.Retain)))
			f.wantOutlivesOwner(test.holder)
			f.wantOutlivesOwner(test.held)
		})
	}
}

func TestRetainedChildNeedsAnEarlierStage(t *testing.T) {
	for name, test := range holders {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			set, owner := f.withHolders()
			c := live
			if name == "Namespace" {
				selector := labels.SelectorFromSet(labels.Set{corev1.LabelMetadataName: f.ns + "-inner"})
				c = f.clientOf(ctrl.Options{Cache: cache.Options{NamespaceSelector: selector}, Client: client.Options{
					Cache: &client.CacheOptions{Unstructured: true},
				}})
			}
			apply := func() error {
				first, second := f.object(test.holder), keep.With(f.object(test.held), keep.Retain)
				return set.ApplyStages(t.Context(), c, owner, []client.Object{first}, []client.Object{second})
			}
			t.Log(apply()) // the second stage may have to wait
			f.wantExists(f.object(test.holder))
			f.untilSuccess(func() error { return apply() })
			f.wantOutlivesOwner(test.held)
		})
	}
}

func TestInvalidChildPreventsNoRetain(t *testing.T) {
	t.Parallel()
	for _, call := range []func(f *fixture, pvc client.Object) error{
		func(f *fixture, pvc client.Object) error {
			return f.apply(keep.With(f.object(secretYAML), "no rule"), pvc)
		},
		func(f *fixture, pvc client.Object) error { return f.apply(f.configMap("", "no name"), pvc) },
		func(f *fixture, pvc client.Object) error { return f.apply(keep.With(pvc, keep.Replace)) },
		func(f *fixture, pvc client.Object) error { return f.apply(f.object(claimYAML), pvc) },
	} {
		f := newNamespace(t)
		f.must(f.apply(f.object(claimYAML)))
		f.wantStalled(call(f, keep.With(f.object(claimYAML), keep.Retain)), "Refused", "")
		f.wantOutlivesOwner(claimYAML)
	}
}

func TestRetainRetriesAConflict(t *testing.T) {
	f := newFixture(t)
	f.must(f.apply(f.object(claimYAML)))
	c, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
	f.must(err)
	binding := interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			f.patch(f.object(claimYAML), `{"spec":{"volumeName":"disk"}}`) // only the first one changes the PVC
			return c.Patch(ctx, obj, patch, opts...)
		},
	})
	f.must(everything.Apply(t.Context(), binding, f.site, keep.With(f.object(claimYAML), keep.Retain)))
	f.wantOutlivesOwner(claimYAML)
}

func TestHolderOfAWantedChildIsNotPruned(t *testing.T) {
	f := newFixture(t)
	set, owner := f.withHolders()
	namespace, pvc := f.object(namespaceYAML), holders["Namespace"].held
	f.must(set.Apply(t.Context(), live, owner, namespace, f.object(pvc)))
	f.must(set.Apply(t.Context(), live, owner, f.object(pvc)))
	f.wantUnchanged(namespace)
	f.must(set.Apply(t.Context(), live, owner))
	if f.exists(namespace) {
		f.wantDeleting(namespace, true)
	}
}

func TestChildElsewhereIsRetainedWhenItChangesSets(t *testing.T) {
	f, tenant := newFixture(t), newNamespace(t)
	f.site.Finalizers = []string{"example.com/children"}
	earlier := everything
	earlier.Anywhere = true
	later := earlier
	later.FieldOwner = "later"
	f.must(earlier.Apply(t.Context(), live, f.site, tenant.object(claimYAML)))
	waits, retained := f.object(webYAML), keep.With(tenant.object(claimYAML), keep.Retain)
	f.wantError(later.ApplyStages(t.Context(), live, f.site, []client.Object{waits}, []client.Object{retained}), "is not ready")
	f.must(earlier.Apply(t.Context(), live, f.site))
	tenant.wantOutlivesOwner(claimYAML)
}

func TestHolderInAnotherSet(t *testing.T) {
	for _, ownerKind := range []string{"Namespace", "Site"} {
		for _, order := range []string{"holder first", "holder last"} {
			t.Run(ownerKind+" "+order, func(t *testing.T) {
				f := newFixture(t)
				outer, owner := f.withHolders()
				outer.Anywhere = true
				if ownerKind == "Site" {
					owner, f.site.Finalizers = f.site, []string{"example.com/children"}
				}
				inner, pvc := outer, holders["Namespace"].held
				inner.FieldOwner = "inner"
				f.must(outer.Apply(t.Context(), live, owner, f.object(namespaceYAML)))
				f.equal(f.reconcileTimes(2, func(ctx context.Context, _ int) error {
					holder := func() error { return outer.Apply(ctx, live, owner, f.object(namespaceYAML)) }
					held := func() error { return inner.Apply(ctx, live, owner, keep.With(f.object(pvc), keep.Retain)) }
					if order == "holder first" {
						return errors.Join(holder(), held())
					}
					return errors.Join(held(), holder())
				}), make([]error, 2))
				f.wantOutlivesOwner(namespaceYAML)
				f.must(outer.Delete(t.Context(), live, owner))
				f.wantOutlivesOwner(namespaceYAML)
				f.wantOutlivesOwner(pvc)
			})
		}
	}
}

func TestHolderInASetThatCannotSeeTheRetainedChild(t *testing.T) {
	f := newFixture(t)
	inner, owner := f.withHolders()
	outer := keep.Children{FieldOwner: "outer", Kinds: []client.ObjectList{&corev1.NamespaceList{}}}
	errs := f.reconcileTimes(1, func(ctx context.Context, _ int) error {
		pvc := keep.With(f.object(holders["Namespace"].held), keep.Retain)
		return errors.Join(outer.Apply(ctx, live, owner, f.object(namespaceYAML)), inner.Apply(ctx, live, owner, pvc))
	})
	f.wantStalled(errs[0], "Refused", `add PersistentVolumeClaim to the Kinds of the set "outer"`)
}

func TestRetainedObjectOfAnotherOwnerIsLogged(t *testing.T) {
	f := newFixture(t)
	set, owner := f.withHolders()
	set.Anywhere = true
	f.must(set.Apply(t.Context(), live, owner, f.object(namespaceYAML)))
	f.must(set.Apply(t.Context(), live, f.site, keep.With(f.object(holders["Namespace"].held), keep.Retain)))
	ctx, log := recordLog(t)
	f.must(set.Delete(ctx, live, owner))
	f.wantOutlivesOwner(namespaceYAML)
	f.wantText(log(), "PersistentVolumeClaim "+f.ns+"-inner/data")
}

// A renderer gives each object a namespace. That this one needs none is known only when its CRD is served.
func TestClusterScopedResourceWithANamespace(t *testing.T) {
	for _, ownerKind := range []string{"Namespace", "Site"} {
		t.Run(ownerKind, func(t *testing.T) {
			f := newFixture(t)
			set, owner := f.withHolders()
			set.Anywhere = true
			if ownerKind == "Site" {
				owner, f.site.Finalizers = f.site, []string{"example.com/children"}
			}
			c, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
			f.must(err)
			servedAtOnce := interceptor.NewClient(c, interceptor.Funcs{
				Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
					defer f.untilSuccess(func() error { return c.List(t.Context(), unstructuredList(f.ns+".example.com/v1", "ThingList")) })
					return c.Patch(ctx, obj, patch, opts...)
				},
			})
			first := f.object(thingYAML)
			for _, thing := range []client.Object{first, f.object(thingYAML)} {
				f.must(set.Apply(t.Context(), servedAtOnce, owner, f.object(crdYAML, "Namespaced", "Cluster"), thing))
				f.must(c.Get(t.Context(), client.ObjectKey{Name: "a"}, thing))
				f.equal(thing.GetResourceVersion(), first.GetResourceVersion())
			}
		})
	}
}
