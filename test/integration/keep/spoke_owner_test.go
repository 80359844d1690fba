// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/envtest"
)

// The garbage collector of a spoke deletes a child that refers to an owner in the hub.
func TestChildInAnotherClusterNeedsAnOwnerThere(t *testing.T) {
	f := newFixture(t)
	spoke := &envtest.Environment{}
	spokeConfig, err := spoke.Start()
	f.must(err)
	t.Cleanup(func() { f.must(spoke.Stop()) })
	spokeClient := f.newClient(spokeConfig)

	// newSpokeFixture also returns a function that applies a child inside Status for the hub's Site.
	newSpokeFixture := func(t *testing.T) (*fixture, func(owner, child client.Object) error) {
		f := newSerialFixture(t)
		f.must(spokeClient.Create(t.Context(), namespaceNamed(f.ns)))
		return f, func(owner, child client.Object) error {
			return f.runStatus(func(ctx context.Context, _ *Site) error { return dataSet.Apply(ctx, spokeClient, owner, child) })
		}
	}

	// This subtest must be the first, because the others need the CRD.
	t.Run("the spoke does not serve the owner's kind", func(t *testing.T) {
		f, apply := newSpokeFixture(t)
		f.must(apply(f.site, f.configMap("survives", "x")))
	})

	_, err = envtest.InstallCRDs(spokeConfig, envtest.CRDInstallOptions{Paths: []string{"testdata/sites.yaml"}})
	f.must(err)
	spokeClient = f.newClient(spokeConfig)

	t.Run("the owner is not there", func(t *testing.T) {
		f, apply := newSpokeFixture(t)
		f.wantStalled(apply(f.site, f.configMap("doomed", "x")), "Refused", "another cluster")
	})
	t.Run("another object has the owner's name", func(t *testing.T) {
		f, apply := newSpokeFixture(t)
		f.must(spokeClient.Create(t.Context(), &Site{ObjectMeta: f.named("a")}))
		f.wantStalled(apply(f.site, f.configMap("doomed", "x")), "Refused", "another cluster")
	})
	t.Run("an anchor is the owner", func(t *testing.T) {
		f, apply := newSpokeFixture(t)
		anchor := &corev1.ConfigMap{ObjectMeta: f.named("anchor")}
		f.must(spokeClient.Create(t.Context(), anchor))
		f.must(apply(anchor, retained(f.volume("data"))), apply(anchor, f.configMap("anchored", "x")))
	})
	t.Run("the child is retained", func(t *testing.T) {
		f, apply := newSpokeFixture(t)
		f.must(apply(f.site, keep.With(f.volume("data"), keep.Retain)))
	})
}

// A proxy has its own address and CA, so only a read of the owner shows that the cluster is the same.
func TestChildBehindAProxyIsInTheSameCluster(t *testing.T) {
	for name, isDeleted := range map[string]bool{"active owner": false, "cleanup": true} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			proxied := f.newClient(proxiedAdminConfig(f))
			if isDeleted {
				f.deleteSite()
				f.reload(f.site)
			}

			f.must(f.runStatus(func(ctx context.Context, site *Site) error {
				apply := func() error { return dataSet.Apply(ctx, proxied, site, f.configMap("home", "x")) }
				if !isDeleted {
					return apply()
				}
				_, err := keep.Finalizer(ctx, liveClient, site, childrenFinalizer, func() error {
					f.must(apply())
					return keep.Waiting("BackingUp", "the backup is running")
				})
				return err
			}))

			f.wantConfigMaps("home=x")
		})
	}
}
