// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/cache/packed"
	"github.com/wherry-dev/wherry/internal/expect"
)

// twoFieldsFixture is a store of 100 packed objects with the label role=web, and with the field
// indexes "first" and "second". The fields are "true" for a given number of objects, counting from
// the same object, so the smaller bucket is a subset of the larger one.
type twoFieldsFixture struct {
	*fixture
	decoded int // the calls of the index functions, each of which needs a decoded object
}

func newTwoFieldsFixture(t *testing.T, withFirst, withSecond int) *twoFieldsFixture {
	f := &twoFieldsFixture{fixture: newFixture()}
	for _, field := range []string{"first", "second"} {
		countingIndex := func(obj client.Object) []string {
			f.decoded++
			return []string{obj.GetLabels()[field]}
		}
		expect.ErrorIs(t, "AddIndexers", f.store.AddIndexers(FieldIndex(field, countingIndex)), nil)
	}

	for i := range 100 {
		set := fmt.Sprintf("role=web,first=%t,second=%t", i < withFirst, i < withSecond)
		f.put(must(packed.Of(configMapKind, configMap(fmt.Sprint("a/", i), set))))
	}
	return f
}

// A List by two fields decodes only the objects in the smaller bucket, whichever field comes first.
// If that bucket is small, the List builds no label index.
func TestListOfPackedObjectsByTwoFields(t *testing.T) {
	const inBoth = 10
	cases := map[string]struct{ withFirst, withSecond int }{
		"the first is smaller":  {withFirst: inBoth, withSecond: 40},
		"the second is smaller": {withFirst: 40, withSecond: inBoth},
		"the first is large":    {withFirst: 100, withSecond: inBoth},
		"the second is large":   {withFirst: inBoth, withSecond: 100},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := newTwoFieldsFixture(t, tc.withFirst, tc.withSecond)
			f.store.LabelsAreCheaper = true
			indexesBefore := len(f.indexer.GetIndexers())

			// The second List already knows the size of a large bucket.
			for _, list := range []string{"first List", "second List"} {
				f.decoded = 0

				found := must(f.listKeys(selectors{labels: "role=web", fields: "first=true,second=true"}))

				expect.Equal(t, "objects found by the "+list, len(found), inBoth)
				expect.Equal(t, "objects decoded by the "+list, f.decoded, inBoth)
			}
			expect.Equal(t, "new indexes", len(f.indexer.GetIndexers())-indexesBefore, 0)
		})
	}
}

// Looking at a second bucket copies it, so a List does that only if it can save much decoding. It
// copies a large bucket only once.
func TestListFetchesNoNeedlessBucket(t *testing.T) {
	bothFields := selectors{fields: "first=true,second=true"}
	cases := map[string]struct {
		labelsAreCheaper              bool
		withFirst                     int
		list                          selectors
		wantFetched, wantFetchedAgain int
	}{
		"fields are cheap to check": {
			withFirst: 40, list: bothFields,
			wantFetched: 40, wantFetchedAgain: 40,
		},
		"the first bucket is tiny": {
			labelsAreCheaper: true, withFirst: 4, list: bothFields,
			wantFetched: 4, wantFetchedAgain: 4,
		},
		"one field and a label": {
			labelsAreCheaper: true, withFirst: 40, list: selectors{labels: "role=web", fields: "first=true"},
			wantFetched: 40, wantFetchedAgain: 40,
		},
		"the second bucket is large": {
			labelsAreCheaper: true, withFirst: 40, list: bothFields,
			wantFetched: 40 + 100, wantFetchedAgain: 40,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := newTwoFieldsFixture(t, tc.withFirst, 100)
			f.store.LabelsAreCheaper = tc.labelsAreCheaper

			found := must(f.listKeys(tc.list))
			expect.Equal(t, "found objects", len(found), tc.withFirst)
			expect.Equal(t, "objects fetched by the first List", f.indexer.fetched, tc.wantFetched)

			must(f.listKeys(tc.list))
			expect.Equal(t, "objects fetched by the second List", f.indexer.fetched, tc.wantFetchedAgain)
		})
	}
}
