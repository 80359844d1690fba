// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

const innerSiteYAML = `{apiVersion: example.com/v1, kind: Site, metadata: {name: inner}, spec: {image: "web:1"}}`

// The child may have failed only because the next stage is missing.
func TestGuessedFailureHoldsBackNoStage(t *testing.T) {
	f := newFixture(t)
	set := setOf(&SiteList{}, &corev1.ConfigMapList{})
	apply := func(page string) error {
		return set.ApplyStages(t.Context(), live, f.site,
			[]client.Object{f.object(innerSiteYAML)}, []client.Object{f.configMap(page, "text")}, nil)
	}
	report := func(status string) {
		f.must(live.Status().Patch(t.Context(), f.object(innerSiteYAML), client.RawPatch(types.MergePatchType, []byte(
			`{"status":{"available":0,"conditions":[{"type":"Accepted","status":"`+status+`","reason":"Checked","message":"it needs its page",
				"lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`))))
	}
	f.must(apply("old"))
	report("False")

	err := apply("new")

	f.wantState(err, "Reconciling/ChildNotReady")
	f.wantError(err, "Site inner is not ready: it has Accepted=False: it needs its page")
	f.equal(f.pages(), "new=text")

	report("True")
	f.must(apply("new"))
}

// Nobody fills the conditions of the inner Site.
func TestTypedChildWithoutConditionsHasAWayOut(t *testing.T) {
	f := newFixture(t)
	set := setOf(&SiteList{}, &corev1.ConfigMapList{})
	apply := func(inner client.Object) error {
		return set.ApplyStages(t.Context(), live, f.site, []client.Object{inner}, []client.Object{f.configMap("home", "text")})
	}
	typed := &Site{ObjectMeta: f.named("inner"), Spec: SiteSpec{Image: "web:1"}}
	f.wantError(apply(typed), "no conditions yet; if its kind never gets any, the operator must pass it as an unstructured object")
	f.equal(f.pages(), "")

	f.must(apply(f.object(innerSiteYAML)))

	f.equal(f.pages(), "home=text")
	f.wantUnchanged(typed)
}

// These are the changelog's steps for a Namespace that belongs to another team.
func TestForeignNamespaceOutlivesTheOwner(t *testing.T) {
	for name, earlier := range map[string][][]keep.Rule{
		"left out":                    nil,
		"adopted, retained, left out": {{keep.Adopt}, {keep.Adopt, keep.Retain}},
	} {
		for _, scope := range []string{"namespaced", "cluster-scoped"} {
			t.Run(name+", "+scope, func(t *testing.T) {
				f := newTenant(t, false)
				var owner client.Object = f.site
				if scope == "cluster-scoped" {
					_, owner = f.withHolders()
				}
				f.must(live.Create(t.Context(), f.namespace()))
				f.must(live.Create(t.Context(), f.inner.configMap("theirs", "1")))
				for _, rules := range earlier {
					f.must(f.set.Apply(t.Context(), live, owner, keep.With(f.namespace(), rules...), f.inner.configMap("ours", "1")))
				}

				f.must(f.set.Apply(t.Context(), live, owner, f.inner.configMap("ours", "2")))
				f.equal(f.inner.pages(), "ours=2 theirs=1")
				f.must(live.Delete(t.Context(), owner))
				f.must(f.set.Delete(t.Context(), live, owner))

				namespace := f.namespace()
				f.wantExists(namespace)
				f.wantDeleting(namespace, false)
				f.equal(len(namespace.OwnerReferences), 0) // the garbage collector leaves it too
				f.equal(f.inner.pages(), "theirs=1")
			})
		}
	}
}
