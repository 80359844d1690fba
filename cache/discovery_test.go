// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check how the cache finds the kind of a call. mapperWith returns a RESTMapper that
// runs a function before each lookup, to make discovery slow or let it fail. prepare creates a
// cache without starting it.

// IndexField accepts an optional kind whose CRD is missing, and adds the index once the CRD exists.
func TestOptionalKindGetsItsIndexesWhenItIsInstalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var notInstalledErr error = &meta.NoKindMatchError{}
		discoveryErr := notInstalledErr
		readLog := logged()
		r := prepare(t, cache.Options{
			ReaderFailOnMissingInformer: true,
			Mapper:                      mapperWith(func() error { return discoveryErr }),
		})
		r.server.Put(configMapOnNode("m", "n1"))
		// The index function node returns the data key "node", here "n1".
		indexNodeAs := func(field string) error {
			return r.cache.IndexField(t.Context(), &corev1.ConfigMap{}, field, node)
		}

		// A required kind fails. The error is not wrapped, because programs assert its type.
		if err := indexNodeAs("node"); err != notInstalledErr {
			t.Errorf("IndexField() = %#v, want the mapper's own error", err)
		}

		// An optional kind accepts each index once, but cannot be read yet.
		r.extended().MarkOptional(&corev1.ConfigMap{})
		r.must(indexNodeAs("node"))
		r.must(indexNodeAs("second"))
		r.wantErrors("indexer conflict", indexNodeAs("node"))
		err := r.cache.Get(t.Context(), key("a", "m"), &corev1.ConfigMap{})
		r.wantExactError(notInstalledErr.Error(), err)

		// Other failures of discovery are still returned.
		discoveryErr = errBroken
		expect.ErrorIs(t, "IndexField while discovery fails", indexNodeAs("third"), errBroken)

		// Once installed, the kind has both indexes. Other kinds still need an explicit informer.
		discoveryErr = nil
		r.start()
		r.wantListed([]string{"a/m"}, client.MatchingFields{"node": "n1", "second": "n1"})
		r.wantErrors("Kind=Pod is not cached", r.cache.List(t.Context(), &corev1.PodList{}))

		r.informer(&corev1.Pod{})
		expect.Equal(t, "log", readLog(), "")
	})
}

// A RESTMapper takes no context, but GetInformer must still respect its deadline.
func TestSlowDiscovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowMapper := mapperWith(func() error {
			time.Sleep(3 * time.Second)
			return nil
		})
		r := start(t, cache.Options{Mapper: slowMapper})

		for _, tc := range []struct{ timeout, wantWait time.Duration }{
			{timeout: 0, wantWait: time.Second}, // an expired context still gets a second
			{timeout: 2 * time.Second, wantWait: 2 * time.Second},
		} {
			got := r.costOf(func() {
				_, err := r.cache.GetInformer(r.timeout(tc.timeout), &corev1.ConfigMap{})
				r.wantError("Timeout", apierrors.IsTimeout, err)
			})
			expect.Equal(t, fmt.Sprint("cost with a timeout of ", tc.timeout), got, cost{Wait: tc.wantWait})
		}

		// Two calls that wait for discovery at the same time share one informer.
		concurrent := make(chan cache.Informer)
		go func() { concurrent <- r.informer(&corev1.ConfigMap{}) }()
		informer := r.informer(&corev1.ConfigMap{})
		if other := <-concurrent; other != informer {
			t.Errorf("concurrent calls got the informers %p and %p, want the same", informer, other)
		}
		expect.Equal(t, "watches", r.server.Count("WATCH"), 1)

		got := r.costOf(func() { r.informer(&corev1.ConfigMap{}) })
		expect.Equal(t, "cost of a later GetInformer", got, noCost)
	})
}

// A nil argument causes an error instead of a panic, and leaves no informer behind.
func TestCallsWithBadArgumentsFail(t *testing.T) {
	r := prepare(t, cache.Options{})
	ctx := t.Context()
	var nilObject *corev1.ConfigMap
	nilObjectMessage := apiutil.ErrNilObject.Error()

	r.wantErrors(nilObjectMessage, errorOf(r.cache.GetInformer(ctx, nilObject)))
	r.wantErrors(nilObjectMessage, r.cache.IndexField(ctx, nilObject, "name", indexByName))
	r.wantErrors(nilObjectMessage, r.cache.RemoveInformer(ctx, nilObject))
	r.wantErrors("the function is nil", r.cache.IndexField(ctx, &corev1.ConfigMap{}, "name", nil))

	expect.Equal(t, "cached kinds", len(r.contents()), 0)
}

// The scheme decides whether GetInformerForKind caches typed, unstructured or metadata objects.
func TestInformerForKindIsThatOfTheSchemesType(t *testing.T) {
	runForEachForm(t, func(t *testing.T, form apiutil.Form) {
		obj := emptyConfigMap(form)
		scheme := runtime.NewScheme()
		scheme.AddKnownTypeWithName(configMapKind, obj)
		r := start(t, cache.Options{Scheme: scheme})

		// The last option wins, so this call returns although the server fails.
		r.server.Refuse("configmaps", errOutOfOrder)
		byKind, err := r.cache.GetInformerForKind(t.Context(), configMapKind,
			cache.BlockUntilSynced(true), cache.BlockUntilSynced(false))
		r.must(err)
		synctest.Wait()
		r.server.Refuse("configmaps", nil)

		byObject := r.informer(obj, cache.BlockUntilSynced(true))
		if byKind != byObject {
			t.Errorf("got the informer %p by kind and %p by object, want the same", byKind, byObject)
		}
		expect.Equal(t, "HasSynced", byKind.HasSynced(), true)
	})
}
