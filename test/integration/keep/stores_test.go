// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Another project's resource may hold data. Package keep knows the first of these kinds as a database,
// and cannot tell for the second. The size of either cannot shrink.
const (
	postgresYAML manifest = `{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: {name: db}, spec: {size: 2}}`
	unknownYAML  manifest = `{apiVersion: unknown.example.com/v1, kind: Cluster, metadata: {name: db}, spec: {size: 2}}`
)

var (
	storeKinds = map[string]manifest{"database": postgresYAML, "unknown kind": unknownYAML}
	storeSet   = childSet(&corev1.SecretList{}, unstructuredList("example.com/v1", "SiteList"),
		unstructuredList("postgresql.cnpg.io/v1", "ClusterList"), unstructuredList("unknown.example.com/v1", "ClusterList"))
)

func (f *fixture) reconcileStore(m manifest, rules ...keep.Rule) error {
	f.Helper()
	return f.reconcileSet(liveClient, storeSet, keep.With(f.object(m), rules...))
}

func TestCustomResourceIsNotReplacedWithoutConsent(t *testing.T) {
	for name, test := range map[string]struct {
		child manifest
		rule  keep.Rule
		want  string
	}{
		"Disposable database": {child: postgresYAML, rule: keep.Disposable, want: "would delete its data"},
		"unknown kind":        {child: unknownYAML, want: "keep.Disposable"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileStore(test.child, keep.Replace, keep.Disposable))

			// The rules stall no running owner, not even one that grows.
			f.must(f.reconcileStore(test.child.with("spec.size", "3"), keep.Replace, test.rule))
			before := f.getStored(test.child)

			f.wantStalled(f.reconcileStore(test.child.with("spec.size", "1"), keep.Replace, test.rule), "Refused", test.want)
			f.wantUnchanged(before)
		})
	}
}

func TestDisposableCustomResourceIsReplaced(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileStore(unknownYAML, keep.Replace, keep.Disposable))

	f.must(f.reconcileStore(unknownYAML.with("spec.size", "1"), keep.Replace, keep.Disposable))

	f.wantField(f.getStored(unknownYAML), "spec.size", "1")
}

func TestKnownDatabaseNeedsARule(t *testing.T) {
	f := newFixture(t)

	f.wantStalled(f.reconcileStore(postgresYAML), "Refused", "keep.Retain")
	f.wantGone(f.object(postgresYAML))

	f.create(f.object(postgresYAML))
	f.wantStalled(f.reconcileStore(postgresYAML, keep.Adopt), "Refused", "keep.Retain")

	f.must(f.reconcileStore(postgresYAML, keep.Adopt, keep.Disposable))
	before := f.getStored(postgresYAML)
	f.wantStalled(f.reconcileStore(postgresYAML.with("spec.size", "3")), "Refused", "keep.Retain")
	f.wantUnchanged(before)

	// With Retain, it survives being omitted.
	f.must(f.reconcileStore(postgresYAML, keep.Adopt, keep.Retain))
	f.must(f.reconcileSet(liveClient, storeSet))
	f.wantOutlivesOwner(postgresYAML)
}

func TestUnknownKindNeedsNoRule(t *testing.T) {
	f := newFixture(t)

	f.must(f.reconcileStore(unknownYAML))

	f.wantControlledBySite(f.object(unknownYAML))
}

func TestLostCustomResourceStallsUntilItIsRestoredOrGivenUp(t *testing.T) {
	for name, child := range storeKinds {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileStore(child, keep.Retain))

			f.lose(f.object(child))
			f.wantLost(f.reconcileStore(child, keep.Retain), "/db is missing")
			f.wantGone(f.object(child))
			f.create(f.object(child))
			f.must(f.reconcileStore(child, keep.Retain))

			f.lose(f.object(child))
			f.giveUp(f.reconcileStore(child, keep.Retain))
			f.must(f.reconcileStore(child, keep.Retain))
		})
	}
}

func TestLostCustomResourceWithRecreateIsCreatedAgain(t *testing.T) {
	for name, child := range storeKinds {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.reconcileStore(child, keep.Retain, keep.Recreate))
			f.lose(f.object(child))

			f.must(f.reconcileStore(child, keep.Retain, keep.Recreate))

			f.wantExists(f.object(child))
		})
	}
}

// The child is an owner itself, and has its own record in the annotation that a mark would use.
func TestRetainedCustomResourceKeepsItsOwnRecord(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileStore(childSiteYAML, keep.Retain))
	inner := &Site{ObjectMeta: f.named("b")}
	f.reload(inner)
	f.must(dataSet.Apply(t.Context(), liveClient, inner, retained(f.volume("data"))))

	f.must(f.reconcileStore(childSiteYAML, keep.Retain))

	f.wantUnchanged(inner)
}

// Whatever installs the kind may be waiting for the password.
func TestKindThatIsNotInstalledHoldsBackNoPassword(t *testing.T) {
	f := newFixture(t)

	err := f.reconcileSet(liveClient, childSet(&corev1.SecretList{}, f.thingList()),
		retained(f.password("login")), keep.With(f.object(thingYAML), keep.Retain))

	f.wantError(err, "Thing")
	f.wantExists(f.password("login"))
}

func TestRetainedClusterScopedResourceFollowsItsCRD(t *testing.T) {
	f := newFixture(t)
	set, owner := f.holderSet(), f.clusterScopedOwner()
	apply := func() error {
		crd := f.object(thingCRDYAML.with("spec.scope", "Cluster"))
		return set.Apply(t.Context(), liveClient, owner, keep.With(crd, keep.Retain), keep.With(f.object(thingYAML), keep.Retain))
	}

	f.waitUntil("the call succeeds", apply)

	f.wantOutlivesOwner(thingYAML)
}

// A custom resource has no mark, so without Status only the owner's annotation names it.
func TestRecordOfACustomResourceStartsNoFight(t *testing.T) {
	f := newFixture(t)
	var annotated []string

	f.must(f.reconcileTimes(4, func(ctx context.Context) error {
		site := &Site{ObjectMeta: f.named("a")}
		if err := liveClient.Get(ctx, client.ObjectKeyFromObject(site), site); err != nil {
			return err
		}
		err := storeSet.Apply(ctx, liveClient, site, keep.With(f.object(unknownYAML), keep.Retain))
		annotated = append(annotated, yesOrNo(site.Annotations[dataAnnotation] != ""))
		f.replaceSite()
		return err
	})...)

	expect.Equal(t, "the owner is annotated after each reconcile", strings.Join(annotated, " "), "yes yes no no")
}

func yesOrNo(condition bool) string {
	if condition {
		return "yes"
	}
	return "no"
}
