// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// panicInStatus calls do in a work that then panics, and checks that the caller gets the panic.
func (r *rig) panicInStatus(ctx context.Context, do func()) {
	defer func() {
		got := recover()
		if got != "bug" {
			r.t.Errorf("got the panic %v, want bug", got)
		}
	}()
	_, err := keep.Status(ctx, r, r.site, func(context.Context, *Site) (reconcile.Result, error) {
		do()
		panic("bug")
	})
	r.must(err)
}

func TestPanicIsReportedInTheStoredStatus(t *testing.T) {
	withRig(t, "a half computed status", func(r *rig) {
		r.panicInStatus(r.t.Context(), func() { r.site.Status.Available = 3 })
		stored := &Site{ObjectMeta: named("blog")}
		r.load(stored)
		if stored.Status.Available != 0 || !meta.IsStatusConditionFalse(stored.Status.Conditions, "Ready") {
			r.t.Errorf("got %+v, want the old status, and not Ready", stored.Status)
		}
	})
	withRig(t, "not for a newer spec", func(r *rig) {
		r.site.Generation--
		r.panicInStatus(r.ctx, func() {})
		r.wantUnchanged(r.site)
	})
	for _, answer := range []error{nil, errUnavailable, apierrors.NewNotFound(schema.GroupResource{}, "blog")} {
		withRig(t, fmt.Sprint("the log after ", answer), func(r *rig) {
			r.freezeCache()
			r.panicInStatus(r.ctx, func() { r.fail("live get Site blog", answer) })
			if strings.Contains(r.logged, "Could not report") != (answer == errUnavailable) {
				r.t.Errorf("the log has %q", r.logged)
			}
		})
	}
	withRig(t, "not during a stop", func(r *rig) {
		ctx, stop := context.WithCancel(r.t.Context())
		defer stop()
		r.panicInStatus(ctx, stop)
		r.wantUnchanged(r.site)
	})
	withRig(t, "not in a new object of that name", func(r *rig) {
		old, next := &Site{ObjectMeta: named("blog")}, &Site{ObjectMeta: named("blog")}
		r.panicInStatus(r.t.Context(), func() {
			r.edit(old, dropFinalizers)
			r.remove(old)
			r.put(next)
		})
		r.wantUnchanged(next)
	})
}
