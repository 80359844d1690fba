// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/config"
)

// With IgnoreOwnStatus and TrackReads, a status write that changes only messages reaches the
// objects that read it after a minute. A change of any other field must reach them at once, however
// the reconciler combines Status and SaveStatus.
func TestChangedFieldWakesItsReadersAtOnce(t *testing.T) {
	tests := map[string]func(statusSteps){
		"saved before Status": func(s statusSteps) {
			s.setAvailable()
			s.saveStatus()
			s.callStatus()
		},
		"saved in Status": func(s statusSteps) {
			s.callStatus(s.setAvailable, s.saveStatus)
		},
		"saved after Status": func(s statusSteps) {
			s.callStatus()
			s.setAvailable()
			s.saveStatus()
		},
		"set before Status, saved in it": func(s statusSteps) {
			s.setAvailable()
			s.callStatus(s.saveStatus)
		},
		"set in the first of two calls": func(s statusSteps) {
			s.callStatus(s.setAvailable)
			s.callStatus()
		},
		"set in the second of two calls": func(s statusSteps) {
			s.callStatus()
			s.callStatus(s.setAvailable)
		},
	}
	for name, write := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			var seenByReader atomic.Int32
			c := startWriterAndReader(t, write, &seenByReader)
			time.Sleep(time.Second) // lets the first reconciles finish

			writer := keeptest.SiteNamed("blog")
			keeptest.Reload(t, c, writer)
			writer.Labels = map[string]string{"write": "now"}
			keeptest.Must(t, c.Update(t.Context(), writer))
			time.Sleep(5 * time.Second)

			expect.Equal(t, "status.available as seen by the reader", seenByReader.Load(), 1)
		})
	}
}

// statusSteps has the steps with which one reconcile can change the status of its Site.
type statusSteps struct {
	t      *testing.T
	ctx    context.Context
	client client.Client
	site   *keeptest.Site
}

func (s statusSteps) setAvailable() { s.site.Status.Available = 1 }

func (s statusSteps) saveStatus() {
	expect.ErrorIs(s.t, "SaveStatus", keep.SaveStatus(s.ctx, s.client, s.site), nil)
}

// callStatus calls keep.Status with work that runs the given steps.
func (s statusSteps) callStatus(steps ...func()) {
	err := keeptest.RunInStatus(s.ctx, s.client, s.site, func(context.Context) error {
		for _, step := range steps {
			step()
		}
		return nil
	})
	expect.ErrorIs(s.t, "Status", err, nil)
}

// startWriterAndReader runs a controller for two Sites. The reconcile of "blog" calls write once
// that Site has a label. The reconcile of "shop" stores the status.available of "blog" in seen.
func startWriterAndReader(t *testing.T, write func(statusSteps), seen *atomic.Int32) client.Client {
	mgr := keeptest.NewSiteManager(t, config.Controller{})
	c := mgr.GetClient()
	reconciler := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		blog := keeptest.SiteNamed("blog")
		expect.ErrorIs(t, "get the Site", c.Get(ctx, client.ObjectKeyFromObject(blog), blog), nil)
		steps := statusSteps{t: t, ctx: ctx, client: c, site: blog}

		switch {
		case req.Name == "shop":
			seen.Store(int32(blog.Status.Available))
		case blog.Labels == nil:
			steps.callStatus()
		default:
			// The label triggers the reader too. Let it finish, so that only the write can wake it.
			time.Sleep(time.Second)
			write(steps)
		}
		return reconcile.Result{}, nil
	})
	err := builder.ControllerManagedBy(mgr).
		For(&keeptest.Site{}, builder.IgnoreOwnStatus).
		TrackReads().
		WithOptions(controller.Options{MaxConcurrentReconciles: 2}).
		Complete(reconciler)
	keeptest.Must(t, err)

	keeptest.Must(t, c.Create(t.Context(), keeptest.SiteNamed("blog")))
	keeptest.Must(t, c.Create(t.Context(), keeptest.SiteNamed("shop")))
	keeptest.RunUntilTestEnds(t, mgr.Start)
	return c
}
