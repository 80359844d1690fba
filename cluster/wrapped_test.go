// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

type (
	wrapper     struct{ cache.Cache }
	hiddenCache = cache.Cache
)

// With a wrapped cache, reads include own writes or the log says that they do not.
func TestWrappedCache(t *testing.T) {
	for name, c := range map[string]struct {
		wrap    func(cache.Cache) cache.Cache
		option  *bool
		on, log bool
	}{
		"embedded":           {func(c cache.Cache) cache.Cache { return wrapper{c} }, nil, true, false},
		"embedded and asked": {func(c cache.Cache) cache.Cache { return &wrapper{c} }, new(true), true, false},
		"embedded deeply":    {func(c cache.Cache) cache.Cache { return struct{ *wrapper }{&wrapper{wrapper{c}}} }, nil, true, false},
		"hidden":             {func(c cache.Cache) cache.Cache { return struct{ hiddenCache }{c} }, nil, false, true},
		"hidden and off":     {func(c cache.Cache) cache.Cache { return struct{ hiddenCache }{c} }, new(false), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				s, logged := servertest.New(), ""
				cl, err := cluster.New(s.Config(), withServer(s), func(o *cluster.Options) {
					o.Logger = funcr.New(func(_, line string) { logged += line }, funcr.Options{})
					o.Client.Cache = &client.CacheOptions{EnableReadYourWritesConsistency: c.option}
					o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
						inner, err := cache.New(config, opts)
						return c.wrap(inner), err
					}
				})
				must(err)
				ended := make(chan error)
				go func() { ended <- cl.Start(t.Context()) }()
				t.Cleanup(func() { must(<-ended) })
				synctest.Wait()
				var pods corev1.PodList
				must(cl.GetClient().List(t.Context(), &pods))
				s.Hold("pods")
				must(cl.GetClient().Create(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}))
				must(cl.GetClient().List(t.Context(), &pods))
				if on := len(pods.Items) == 1; on != c.on || strings.Count(logged, "own writes") == 1 != c.log {
					t.Errorf("the list has the new pod: %v; log: %q", on, logged)
				}
			})
		})
	}
}
