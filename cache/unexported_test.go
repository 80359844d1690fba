// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// withUnexported has an unexported field whose type has a MarshalJSON method. Reflection may not
// call that method.
type withUnexported struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		parsedAt time.Time
		Host     string `json:"host"`
	} `json:"spec"`
}

func (w *withUnexported) DeepCopyObject() runtime.Object {
	c := *w
	c.ObjectMeta = *w.DeepCopy()
	return &c
}

func TestWriteOfATypeWithUnexportedFields(t *testing.T) {
	for host, selected := range map[string]bool{"web": true, "other": false} {
		within(t, func(t *testing.T) {
			scheme := runtime.NewScheme()
			scheme.AddKnownTypeWithName(widgetKind, &withUnexported{})
			r := start(t, cache.Options{Scheme: scheme, DefaultFieldSelector: fields.OneTermEqualSelector("spec.host", "web")})
			c, err := client.New(r.server.Config(), client.Options{
				Scheme: scheme, HTTPClient: r.server.HTTPClient(), Mapper: r.server.Mapper(),
				Cache: &client.CacheOptions{Reader: r.cache, EnableReadYourWritesConsistency: new(true)},
			})
			r.must(err)
			r.informer(&withUnexported{})

			obj := &withUnexported{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "one"}}
			obj.Spec.Host, obj.Spec.parsedAt = host, time.Now()
			r.must(c.Create(t.Context(), obj))

			err = c.Get(t.Context(), key("a", "one"), &withUnexported{})
			r.must(client.IgnoreNotFound(err))
			expect.Equal(t, host+": found in the cache", err == nil, selected)
		})
	}
}
