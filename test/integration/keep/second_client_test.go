// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// secondClient returns a client for the same cluster, with a RESTMapper of its own.
func (f *fixture) secondClient() client.Client {
	c, err := client.New(cfg, client.Options{Scheme: scheme})
	f.must(err)
	return c
}

func TestHolderThroughASecondClient(t *testing.T) {
	f := newFixture(t)
	inner, owner := f.withHolders()
	outer := keep.Children{FieldOwner: "outer", Kinds: []client.ObjectList{&corev1.NamespaceList{}}}
	second, pvc := f.secondClient(), holders["Namespace"].held
	applyBoth := func(ctx context.Context, _ int) error {
		err := outer.Apply(ctx, live, owner, f.object(namespaceYAML))
		return errors.Join(err, inner.Apply(ctx, second, owner, keep.With(f.object(pvc), keep.Retain)))
	}
	for _, err := range f.reconcileTimes(2, applyBoth) {
		f.wantStalled(err, "Refused", `add PersistentVolumeClaim to the Kinds of the set "outer"`)
	}
	f.wantGone(f.object(pvc))

	outer.Kinds = append(outer.Kinds, &corev1.PersistentVolumeClaimList{})
	f.must(f.reconcileTimes(1, applyBoth)[0])
	f.wantOutlivesOwner(namespaceYAML)
	f.must(outer.Delete(t.Context(), live, owner))
	f.wantOutlivesOwner(namespaceYAML)
	f.wantOutlivesOwner(pvc)
}

func TestSecondClientTakesBackNoRetainedChild(t *testing.T) {
	f := newFixture(t)
	data, second := setOf(&corev1.PersistentVolumeClaimList{}), f.secondClient()
	other := keep.Children{FieldOwner: "other", Kinds: data.Kinds}
	errs := f.reconcileTimes(1, func(ctx context.Context, _ int) error {
		err := data.Apply(ctx, live, f.site, keep.With(f.object(claimYAML), keep.Retain))
		return errors.Join(err, other.Apply(ctx, second, f.site, f.object(claimYAML)))
	})
	f.wantStalled(errs[0], "Refused", "pass it to only one of the sets")
	f.wantOutlivesOwner(claimYAML)
}
