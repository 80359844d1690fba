// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check unusual label and field selectors against an in-memory API server.

// A selector with the operator "in" finds the objects of each value, including the empty one.
func TestListByOneOfSeveralValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{})
		// The ConfigMap m<i> has the label x=v<i>. Even ones are in n0, and odd ones in n1.
		for i := range 300 {
			namespace := fmt.Sprint("n", i%2)
			r.server.Put(configMap(namespace, fmt.Sprint("m", i), labelled("x", fmt.Sprint("v", i))))
		}
		r.server.Put(configMap("n0", "empty", labelled("x", "")))
		matching := func(text string) client.ListOption {
			return client.MatchingLabelsSelector{Selector: selector(text)}
		}

		r.wantListed([]string{"n0/m2", "n1/m1"}, matching("x in (v1,v2,none)"))
		r.wantListed([]string{"n1/m1"}, matching("x in (v1,v2)"), client.InNamespace("n1"))
		r.wantListed([]string{"n0/empty", "n1/m1"}, matching("x in (v1,)"))
	})
}

// labels.Nothing() is sent as an empty string, for which the server selects everything. The cache
// must treat the client's own writes in the same way.
func TestLabelSelectorWithoutText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := cache.Options{DefaultLabelSelector: labels.Nothing()}
		r := startWithoutEvents(t, opts, configMap("a", "m"))

		r.mustCreate(cm("a", "own"))

		r.wantListed([]string{"a/m", "a/own"})
	})
}

// A List of metadata can use an index that was registered for typed objects.
func TestMetadataListByTypedIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, cache.Options{}, configMap("a", "match", data("k", "v")), configMap("a", "other"))
		r.addIndex("k", func(obj client.Object) []string {
			return []string{obj.(*corev1.ConfigMap).Data["k"]}
		})
		metadata, list := inForm(apiutil.Metadata)

		r.must(r.client.List(t.Context(), list, client.MatchingFields{"k": "v"}))
		expect.Equal(t, "keys without a metadata informer", keysOf(t, list), []string{"a/match"})

		r.informer(metadata)
		r.must(r.client.List(t.Context(), list, client.MatchingFields{"k": "v"}))
		expect.Equal(t, "keys with a metadata informer", keysOf(t, list), []string{"a/match"})
	})
}
