// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// patchIsSent patches a/one with nothing, which may be skipped, and reports whether the server got that.
func (r *rig) patchIsSent(opts ...client.PatchOption) bool {
	r.Helper()
	synctest.Wait()
	before, m := r.server.Count("PATCH"), cm("a", "one")
	r.must(r.client.Patch(r.Context(), m, client.MergeFrom(m), append([]client.PatchOption{client.SkipUnchanged(true)}, opts...)...))
	r.want(m.Data["k"], "v")
	return r.server.Count("PATCH") > before
}

func TestSkippedWriteIsSentAgain(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one", data("k", "v")))
		r.want(r.patchIsSent(), true) // the kind has no informer, and gets none
		r.want(r.gauge("relists_total"), 0)
		r.get("a", "one")
		for _, pause := range []time.Duration{31 * time.Minute, 5 * time.Hour} {
			r.want(r.patchIsSent(), false)
			time.Sleep(pause) // virtual time
			r.want(r.patchIsSent(), true)
		}
		r.want(r.patchIsSent(client.SkipUnchanged(false)), true)
		r.want(r.patchIsSent(client.DryRunAll), true)
		r.want(r.gauge("skipped_writes_total"), 2)
	})
}

func TestNoWriteIsSkippedInDoubt(t *testing.T) {
	label := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"a":"b"}}}`))
	for name, doubt := range map[string]func(r *rig){
		"an own write is late": func(r *rig) {
			r.server.Hold("configmaps")
			r.must(r.client.Patch(r.Context(), cm("a", "one"), label))
		},
		"an untracked write is late": func(r *rig) {
			r.server.Hold("configmaps")
			r.must(r.client.Patch(r.Context(), cm("a", "one"), label, client.DisableReadYourWritesConsistency))
		},
		"the watch is late for another object": func(r *rig) {
			r.server.Hold("configmaps")
			r.must(r.client.Create(r.Context(), cm("a", "two")))
			r.get("a", "two")
		},
		"the watch has expired":     func(r *rig) { r.server.Expire("configmaps") },
		"the object is terminating": func(r *rig) { r.must(r.live.Delete(r.Context(), cm("a", "one"))) },
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T) {
				r := start(t, cache.Options{}, configMap("a", "one", data("k", "v"), map[string]any{"finalizers": []any{"a/b"}}))
				r.get("a", "one")
				r.want(r.patchIsSent(), true)
				r.want(r.patchIsSent(), false)
				doubt(r)
				r.want(r.patchIsSent(), true)
			})
		})
	}
}

func TestNoWriteIsAnsweredWithAPartialObject(t *testing.T) {
	for form, opts := range map[apiutil.Form]cache.Options{apiutil.Metadata: {}, apiutil.Typed: {DefaultTransform: cache.TransformStripManagedFields()}} {
		within(t, func(t *testing.T) {
			r := start(t, opts, configMap("a", "one", data("k", "v")))
			obj, _ := inForm(form)
			r.informer(obj)
			r.patchIsSent() // the first is always sent
			r.want(r.patchIsSent(), true)
		})
	}
}

func TestRepeatedUpdateStillConflicts(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one"))
		m := r.get("a", "one")
		m.Data = map[string]string{"k": "v"}
		r.must(r.client.Update(t.Context(), m.DeepCopy(), client.SkipUnchanged(true)))
		synctest.Wait()
		r.want(apierrors.IsConflict(r.client.Update(t.Context(), m, client.SkipUnchanged(true))), true)
	})
}

func TestEmptyPatchIsStillRefused(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "one", data("k", "v")), configMap("b", "two"))
		m, skip := r.get("b", "two"), client.SkipUnchanged(true)
		r.patchIsSent()
		forbid(r.server, "b")
		r.must(r.client.Patch(t.Context(), m, client.MergeFrom(m), skip)) // the server has accepted such a patch of another object
		for range 2 {
			r.want(apierrors.IsForbidden(r.client.Status().Patch(t.Context(), m, client.MergeFrom(m), skip)), true)
			r.want(apierrors.IsForbidden(r.client.Patch(t.Context(), m, client.StrategicMergeFrom(m), skip)), true)
			r.want(apierrors.IsForbidden(r.client.Patch(t.Context(), m, client.MergeFrom(m), skip, client.ForceOwnership)), true)
		}
	})
}
