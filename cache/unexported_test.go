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

// withUnexported has an unexported field whose type has a MarshalJSON method. Calling that method
// through reflection panics.
type withUnexported struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		parsedAt time.Time
		Host     string `json:"host"`
	} `json:"spec"`
}

func (w *withUnexported) DeepCopyObject() runtime.Object {
	out := *w
	out.ObjectMeta = *w.DeepCopy()
	return &out
}

// After a write, the cache evaluates its field selector on the written object, to know whether to
// expect an event. That must work for a Go type with unexported fields.
func TestWriteOfATypeWithUnexportedFields(t *testing.T) {
	type testCase struct {
		host      string
		wantFound bool
	}
	tests := map[string]testCase{
		"selected":     {host: "web", wantFound: true},
		"not selected": {host: "other", wantFound: false},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		scheme := runtime.NewScheme()
		scheme.AddKnownTypeWithName(widgetKind, &withUnexported{})
		onlyWeb := fields.OneTermEqualSelector("spec.host", "web")
		r := start(t, cache.Options{Scheme: scheme, DefaultFieldSelector: onlyWeb})
		cachedClient, err := client.New(r.server.Config(), client.Options{
			Scheme:     scheme,
			HTTPClient: r.server.HTTPClient(),
			Mapper:     r.server.Mapper(),
			Cache:      &client.CacheOptions{Reader: r.cache, EnableReadYourWritesConsistency: new(true)},
		})
		r.must(err)
		r.informer(&withUnexported{}) // the cache looks only at writes of kinds that it holds

		obj := &withUnexported{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "one"}}
		obj.Spec.Host = tc.host
		obj.Spec.parsedAt = time.Now()
		r.must(cachedClient.Create(t.Context(), obj))

		err = cachedClient.Get(t.Context(), key("a", "one"), &withUnexported{})
		r.must(client.IgnoreNotFound(err))
		expect.Equal(t, "found in the cache", err == nil, tc.wantFound)
	})
}
