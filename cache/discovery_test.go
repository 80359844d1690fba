// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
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
)

func TestOptionalKindGetsItsIndexesWhenItIsInstalled(t *testing.T) {
	within(t, func(t *testing.T) {
		var failure error = &meta.NoKindMatchError{}
		log, mapper := logged(), mapperWith(func() error { return failure })
		r := prepare(t, cache.Options{ReaderFailOnMissingInformer: true, Mapper: mapper}, on("a", "m", "n1"))
		index := func(field string) error { return r.cache.IndexField(t.Context(), cm("", ""), field, node) }
		r.want(index("node") == failure, true) // programs assert its type
		r.extended().MarkOptional(cm("", ""))
		r.must(index("node"), index("twin"))
		r.wantErrors("indexer conflict", index("node"))
		r.want(r.cache.Get(t.Context(), key("a", "m"), cm("", "")), failure) // even before the start
		failure = errBroken
		r.want(errors.Is(index("third"), errBroken), true)
		failure = nil
		r.start()
		r.want(r.list(client.MatchingFields{"node": "n1", "twin": "n1"}), "[a/m]")
		r.wantErrors("Kind=Pod is not cached", r.cache.List(t.Context(), &corev1.PodList{}))
		r.informer(&corev1.Pod{})
		r.want(log(), "")
	})
}

func TestSlowDiscovery(t *testing.T) {
	within(t, func(t *testing.T) {
		r := start(t, cache.Options{Mapper: mapperWith(func() error {
			time.Sleep(3 * time.Second)
			return nil
		})})
		for limit, takes := range map[time.Duration]string{0: "1s", 2 * time.Second: "2s"} {
			r.want(r.cost(func() { r.want(apierrors.IsTimeout(errorOf(r.cache.GetInformer(r.timeout(limit), cm("", "")))), true) }), takes)
		}
		other := make(chan cache.Informer)
		go func() { other <- r.informer(cm("", "")) }()
		r.want(r.informer(cm("", "")) == <-other, true)
		r.want(r.server.Count("WATCH"), 1)
		r.want(r.cost(func() { r.informer(cm("", "")) }), "0s")
	})
}

func TestCallsWithBadArgumentsFail(t *testing.T) {
	r, ctx, none := prepare(t, cache.Options{}), t.Context(), (*corev1.ConfigMap)(nil)
	r.wantErrors(apiutil.ErrNilObject.Error(),
		errorOf(r.cache.GetInformer(ctx, none)), r.cache.IndexField(ctx, none, "node", node), r.cache.RemoveInformer(ctx, none))
	r.wantErrors("the function is nil", r.cache.IndexField(ctx, cm("", ""), "node", nil))
	r.want(r.contents(), "[]")
}

func TestInformerForKindIsThatOfTheSchemesType(t *testing.T) {
	for _, form := range everyForm {
		within(t, func(t *testing.T) {
			scheme, obj := runtime.NewScheme(), newObject(form, "", "")
			scheme.AddKnownTypeWithName(configMapKind, obj)
			r := start(t, cache.Options{Scheme: scheme})
			r.server.Refuse("configmaps", errOutOfOrder)
			informer, err := r.cache.GetInformerForKind(t.Context(), configMapKind,
				cache.BlockUntilSynced(true), cache.BlockUntilSynced(false))
			r.must(err)
			synctest.Wait()
			r.server.Refuse("configmaps", nil)
			r.want(informer == r.informer(obj, cache.BlockUntilSynced(true)) && informer.HasSynced(), true)
		})
	}
}
