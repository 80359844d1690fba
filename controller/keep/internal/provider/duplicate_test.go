// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, the clusters "east" and "west" have created one object together, at a provider that
// allows several resources with the same key.

// A twinHost is that provider. Each resource is identified by the tag of its cluster.
type twinHost struct {
	resources []*string
	hidden    []string // the resources that lookups don't show yet
}

func (h *twinHost) findAll(context.Context) ([]*string, error) {
	return slices.DeleteFunc(slices.Clone(h.resources), func(tag *string) bool { return slices.Contains(h.hidden, *tag) }), nil
}

// A twin is the object in one of the clusters.
type twin struct {
	*providerFixture
	host *twinHost
}

// newTwins returns the objects after both have sent their creation. Unless seesAll is set, their
// programs use Find, which returns the first match.
func newTwins(t *testing.T, seesAll bool) (east, west twin) {
	host := &twinHost{hidden: []string{"east", "west"}}
	create := func(cluster string) twin {
		p := newProviderFixture(t)
		e := &p.external
		e.NoCluster, e.Cluster = false, &keep.ClusterID{Override: cluster}
		e.ClusterOf = func(tag *string) string { return *tag }
		e.Claim = func(context.Context, *string, string) error { return keeptest.ErrTimeout }
		e.Find = func() (*string, error) {
			matches, err := host.findAll(t.Context())
			return append(matches, nil)[0], err
		}
		if seesAll {
			e.Find, e.FindAll, e.IDOf = nil, host.findAll, func(tag *string) string { return "id-" + *tag }
		}

		p.wantEnsure("Creating", totalCreations(1))
		host.resources = append(host.resources, &cluster)
		return twin{p, host}
	}

	east, west = create("east"), create("west")
	host.hidden = nil
	return east, west
}

func (w twin) wantDeletion(reason string) {
	w.t.Helper()
	w.wantReconcile(reason, func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
		return reconcile.Result{}, w.external.Delete(ctx, w.client, site, func(found *string) error {
			expect.Equal(w.t, "deleted resource", *found, w.external.Cluster.Override)
			w.host.resources = slices.DeleteFunc(w.host.resources, func(tag *string) bool { return tag == found })
			return nil
		})
	})
}

func TestTwinsStallAndLeaveNothing(t *testing.T) {
	for _, westGoesFirst := range []bool{false, true} {
		keeptest.RunInBubble(t, fmt.Sprint("westGoesFirst=", westGoesFirst), func(t *testing.T) {
			first, second := newTwins(t, true)
			if westGoesFirst {
				first, second = second, first
			}
			for _, w := range []twin{first, second} {
				w.wantEnsure("Duplicate", totalCreations(1))
				expect.Contains(t, "message", keeptest.ReadyCondition(w.site).Message, "id-east (cluster east), id-west (cluster west)")
			}

			first.wantDeletion("Reconciled")
			second.wantEnsure("Reconciled", totalCreations(1))
			second.wantDeletion("Reconciled")
			expect.Equal(t, "resources left", len(first.host.resources), 0)
		})
	}
}

func TestTwinWaitsForItsHiddenCreation(t *testing.T) {
	for _, appears := range []bool{true, false} {
		keeptest.RunInBubble(t, fmt.Sprint("appears=", appears), func(t *testing.T) {
			_, west := newTwins(t, true)
			west.host.hidden = []string{"west"}
			west.wantDeletion("Creating")

			sleepPastCreateWait()
			if appears {
				west.host.hidden = nil
			} else {
				west.host.resources = west.host.resources[:1] // a person has deleted the duplicate
			}
			west.wantDeletion("Reconciled")
			expect.Equal(t, "resources left", len(west.host.resources), 1)
		})
	}
}

// With Find, the other cluster's resource hides this one's for as long as it exists.
func TestTwinBehindTheFirstMatchIsNotLeaked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		east, west := newTwins(t, false)
		west.wantEnsure("OtherCluster", totalCreations(1))
		west.wantDeletion("Creating")
		sleepPastCreateWait()
		west.wantDeletion("NotShown")
		expect.Contains(t, "message", keeptest.ReadyCondition(west.site).Message, "give the resource up")

		east.wantDeletion("Reconciled")
		west.wantDeletion("Reconciled")
		expect.Equal(t, "resources left", len(west.host.resources), 0)
	})
}
