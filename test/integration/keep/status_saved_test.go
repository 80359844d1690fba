// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// IgnoreOwnStatus hides a status write only from the object itself. Another object whose reconcile
// has read that status must be reconciled at once, also if SaveStatus made the write.
//
// Here the Site "a" copies an address from a ConfigMap into its status, and the Site "reader" reads
// it there. So nothing but the status write can start a reconcile of the reader.
func TestSavedStatusReachesItsReaders(t *testing.T) {
	f := newFixture(t)
	mgr := f.newManager(ctrl.Options{})
	c := mgr.GetClient()
	var seenByReader atomic.Value
	reconciler := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		var siteA Site
		if err := c.Get(ctx, client.ObjectKey{Namespace: f.ns, Name: "a"}, &siteA); err != nil {
			return ctrl.Result{}, err
		}
		if req.Name == "reader" {
			seenByReader.Store(siteA.Status.Address)
			return ctrl.Result{}, nil
		}
		return saveAddress(ctx, c, &siteA)
	})
	sites := ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).TrackReads()
	f.must(sites.Complete(reconciler))

	source := f.configMap("address", "none")
	f.create(&Site{ObjectMeta: f.named("reader")})
	f.create(source)
	f.start(mgr)

	for _, address := range []string{"a.example.com", "b.example.com", "c.example.com"} {
		f.patch(source, fmt.Sprintf(`{"data":{"index.html":%q}}`, address))

		// If the write were mistaken for one that changes only messages, the reader would be
		// reconciled a minute later, and this wait would time out.
		f.waitUntilTrue("the reader has seen "+address, func() bool { return seenByReader.Load() == address })
	}
}

// saveAddress stores the text of the ConfigMap "address" with SaveStatus. It then calls
// keep.Status, which finds no further change of the address.
func saveAddress(ctx context.Context, c client.Client, site *Site) (ctrl.Result, error) {
	var source corev1.ConfigMap
	if err := c.Get(ctx, client.ObjectKey{Namespace: site.Namespace, Name: "address"}, &source); err != nil {
		return ctrl.Result{}, err
	}

	site.Status.Address = source.Data["index.html"]
	if err := keep.SaveStatus(ctx, c, site); err != nil {
		return ctrl.Result{}, err
	}

	noWork := func(context.Context, *Site) (ctrl.Result, error) { return ctrl.Result{}, nil }
	return keep.Status(ctx, c, site, noWork)
}

// SaveStatus sends a dry run before its write. A client wrapper that drops options turns the dry
// run into a real write, which must not cause a conflict or leave the object stale.
func TestSaveStatusThroughAWrapperThatDropsOptions(t *testing.T) {
	f := newFixture(t)
	f.site.Status.Available = 1

	f.must(keep.SaveStatus(t.Context(), optionDroppingClient{liveClient}, f.site))

	stored := &Site{ObjectMeta: f.named(f.site.Name)}
	f.reload(stored)
	expect.Equal(t, "stored status.available", stored.Status.Available, 1)
	expect.Equal(t, "resourceVersion in memory", f.site.ResourceVersion, stored.ResourceVersion)
}

// optionDroppingClient ignores the options of Status().Patch.
type optionDroppingClient struct{ client.Client }

func (c optionDroppingClient) Status() client.SubResourceWriter {
	return optionDroppingWriter{c.Client.Status()}
}

type optionDroppingWriter struct{ client.SubResourceWriter }

func (w optionDroppingWriter) Patch(
	ctx context.Context, obj client.Object, patch client.Patch, _ ...client.SubResourcePatchOption,
) error {
	return w.SubResourceWriter.Patch(ctx, obj, patch)
}
