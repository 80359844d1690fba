// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/controller/keep"
)

var inSpoke = keep.Children{FieldOwner: "spoke", Kinds: []client.ObjectList{&corev1.NamespaceList{}}}

func defaultNamespace() client.Object {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "default"}}
}

func TestTwoFakeClientsAreTwoClusters(t *testing.T) {
	for name, test := range map[string]struct{ hubHasNamespace, hubFirst bool }{
		"only the spoke has the Namespace": {},
		"both have it":                     {hubHasNamespace: true},
		"neither has it yet":               {hubFirst: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, owner := applied.Ensure(t.Context()), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "owner"}}
			hub, _ := newSite()
			spoke, _ := newSite()
			if test.hubHasNamespace {
				must(t, hub.Create(ctx, defaultNamespace()))
			}
			calls := []func() error{
				func() error { return inSpoke.Apply(ctx, spoke, owner, defaultNamespace()) },
				func() error { return pages.Apply(ctx, hub, owner, keep.With(page("data"), keep.Retain)) },
			}
			if test.hubFirst {
				slices.Reverse(calls)
			}
			for _, call := range calls {
				if err := call(); err != nil {
					t.Error(err)
				}
			}
			wantPages(t, hub, "data")
		})
	}
}

func TestSpokeThatHangsLeavesTimeForTheHub(t *testing.T) {
	for name, test := range map[string]struct {
		kind          client.ObjectList
		child         client.Object
		timeout, want time.Duration
	}{
		"a Namespace":              {&corev1.NamespaceList{}, defaultNamespace(), time.Minute, 2 * time.Second},
		"a short timeout":          {&corev1.NamespaceList{}, defaultNamespace(), time.Second, time.Second / 2},
		"a child of the same name": {&corev1.ConfigMapList{}, page("0"), time.Minute, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer outlastDiscovery()
				reconcile, owner := applied.Ensure(t.Context()), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "owner"}}
				hub, _ := newSite()
				spoke, err := client.New(newSlowCluster(t, time.Hour).GetConfig(), client.Options{Scheme: newScheme()})
				must(t, err)
				apply := func(set keep.Children, c client.Client, children ...client.Object) error {
					ctx, cancel := context.WithTimeout(reconcile, test.timeout)
					defer cancel()
					return set.Apply(ctx, c, owner, children...)
				}
				set := keep.Children{FieldOwner: "spoke", Kinds: []client.ObjectList{test.kind}}
				wantError(t, apply(set, spoke, test.child), "deadline exceeded")

				var retained []client.Object
				for i := range 3 {
					retained = append(retained, keep.With(page(fmt.Sprint(i)), keep.Retain))
				}
				start := time.Now()
				err = apply(pages, hub, retained...)
				if took := time.Since(start); err != nil || took != test.want {
					t.Errorf("got %v after %v, want no error after %v", err, took, test.want)
				}
				wantPages(t, hub, "0 1 2")
			})
		})
	}
}
