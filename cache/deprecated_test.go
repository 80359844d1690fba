// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The deprecated metrics must keep describing a late watch, because dashboards may still use them.
func TestMetricsOfALateWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		type values struct{ unconfirmedWrites, stuck, serverReads float64 }
		readMetrics := func() values {
			return values{
				unconfirmedWrites: r.gauge("overlay_keys"),
				stuck:             r.gauge("stuck"),
				serverReads:       r.gauge("fetches_total"),
			}
		}
		r.fillCache()
		r.server.Hold("configmaps") // pauses the watch

		r.mustCreate(cm("a", "new"))
		expect.Equal(t, "after a write", readMetrics(), values{unconfirmedWrites: 1})

		r.get("a", "new") // waits for the event in vain, and then asks the server
		expect.Equal(t, "after a read", readMetrics(),
			values{unconfirmedWrites: 1, stuck: 1, serverReads: 1})

		r.wantAllConfirmed() // resumes the watch
		expect.Equal(t, "after the event", readMetrics(), values{serverReads: 1})
	})
}

// The deprecated interfaces must keep working: a write that is reported through WriteGate is
// visible through KindReader before its event arrives.
func TestCacheIsAWriteGateAndAKindReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{})

		ctx, finishWrite, err := r.cache.(client.WriteGate).Begin(t.Context(), client.Write{
			Verb:             client.VerbCreate,
			GroupVersionKind: configMapKind,
			Namespace:        "a",
			Name:             "new",
		})
		r.must(err)
		if ctx != t.Context() {
			t.Errorf("Begin returned the context %v, want the one that it was given", ctx)
		}
		created := r.server.Put(configMap("a", "new"))
		finishWrite(client.Outcome{Sent: true, Object: created})

		reader := r.cache.(client.KindReader).OfKind(configMapKind, apiutil.Typed)
		err = reader.Get(ctx, key("a", "new"), &corev1.ConfigMap{})
		expect.ErrorIs(t, "Get of the created object", err, nil)
	})
}
