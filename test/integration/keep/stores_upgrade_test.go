// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A new release of the operator brings its child's CRD with a new version, and uses that version at
// once. Until the first stage has been applied, the child cannot be read, but it is not lost.
func TestCustomResourceInAnUnservedVersionIsNotLost(t *testing.T) {
	f := newFixture(t)
	const schema = "schema: {openAPIV3Schema: {type: object}}"
	newCRD := thingCRDYAML.with("spec.versions",
		"[{name: v1, served: true, storage: true, "+schema+"}, {name: v2, served: true, storage: false, "+schema+"}]")
	newThing := manifest(strings.Replace(string(thingYAML), "/v1", "/v2", 1))

	owner := f.clusterScopedOwner()
	apply := func(ctx context.Context, crd, thing manifest) error {
		set, child := f.holderSet(), f.object(thing)
		set.Kinds[len(set.Kinds)-1] = unstructuredList(child.GetAPIVersion(), "ThingList")
		return set.ApplyStages(ctx, liveClient, owner,
			[]client.Object{keep.With(f.object(crd), keep.Retain)}, []client.Object{keep.With(child, keep.Retain, keep.NoStatus)})
	}
	f.waitUntil("the old release succeeds", func() error { return apply(t.Context(), thingCRDYAML, thingYAML) })
	uid := f.getStored(thingYAML).GetUID()

	f.waitUntil("the new release succeeds", func() error {
		err := apply(t.Context(), newCRD, newThing)
		if _, reason, _ := keep.StateOf(err); reason == "DataMissing" {
			t.Fatalf("a child that exists is reported as lost: %v", err)
		}
		return err
	})

	expect.Equal(t, "the child's UID", f.getStored(newThing).GetUID(), uid)
}

// Without Status, only the owner's annotation names a custom resource. That must be enough to trust
// the first read, which a cache can answer.
func TestSettledCustomResourceIsReadOnce(t *testing.T) {
	f := newFixture(t)
	reads := 0
	counting := f.clientWithHook(func(verb string, obj client.Object) error {
		if verb == "get" && obj.GetName() == "db" {
			reads++
		}
		return nil
	})
	apply := func() error {
		return storeSet.Apply(t.Context(), counting, f.site, keep.With(f.object(unknownYAML), keep.Retain))
	}
	f.must(apply())
	reads = 0

	f.must(apply())

	expect.Equal(t, "reads of the child", reads, 1)
}

// A password's mark has room for only some of its siblings. Without Status, the others are in no
// record once a parent has removed the owner's annotation, which must not make them news each time.
func TestCustomResourcesBesideAPasswordStartNoFight(t *testing.T) {
	f := newFixture(t)
	var annotated []string

	f.must(f.reconcileTimes(4, func(ctx context.Context) error {
		site := &Site{ObjectMeta: f.named("a")}
		if err := liveClient.Get(ctx, client.ObjectKeyFromObject(site), site); err != nil {
			return err
		}
		children := []client.Object{retained(f.password("login"))}
		for i := range 8 {
			children = append(children, keep.With(f.object(unknownYAML.named(fmt.Sprint("topic-", i))), keep.Retain))
		}

		err := storeSet.Apply(ctx, liveClient, site, children...)
		annotated = append(annotated, yesOrNo(site.Annotations[dataAnnotation] != ""))
		f.replaceSite()
		return err
	})...)

	expect.Equal(t, "the owner is annotated after each reconcile", strings.Join(annotated, " "), "yes yes no no")
}

// Release 0.24.0 recorded no custom resource, so its operators needed no right to patch the owner.
// The condition must not claim an annotation that the server has denied.
func TestDeniedAnnotationForAnExistingCustomResourceIsReported(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileStore(unknownYAML, keep.Retain, keep.Recreate)) // this leaves no record
	denying := f.clientWithHook(func(verb string, obj client.Object) error {
		if _, isOwner := obj.(*Site); isOwner && verb == "patch" {
			return apierrors.NewForbidden(corev1.Resource("sites"), obj.GetName(), errors.New("no role allows it"))
		}
		return nil
	})

	f.must(f.reconcileOnce(func(ctx context.Context) error {
		site := &Site{ObjectMeta: f.named("a")}
		f.reload(site)
		_, err := keep.Status(ctx, denying, site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
			return ctrl.Result{}, storeSet.Apply(ctx, denying, site, keep.With(f.object(unknownYAML), keep.Retain))
		})
		return err
	}))

	f.reload(f.site)
	expect.Equal(t, "reason of HasData", meta.FindStatusCondition(f.site.Status.Conditions, "HasData").Reason, "NotAnnotated")
}
