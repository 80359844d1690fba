// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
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
		f.put(packedOfSize(fmt.Sprint("a/", i), set, 1000))
	}
	runtime.GC() // drops the objects that were decoded for the indexes
	return f
}

// packedOfSize returns a packed ConfigMap with slightly more than size bytes.
func packedOfSize(key, values string, size int) *packed.Object {
	obj := configMap(key, values)
	obj.BinaryData = map[string][]byte{"padding": make([]byte, size)}
	return must(packed.Of(configMapKind, obj))
}

// Decoding the pods of one node is cheaper than fetching all pods that are running.
func TestListByNodeFetchesNoHugeBucket(t *testing.T) {
	const pods, onNode, podSize = 2000, 10, 5000
	f := newTwoFieldsFixture(t, 0, 0)
	for i := range pods {
		f.put(packedOfSize(fmt.Sprint("b/", i), fmt.Sprintf("first=node%d,second=Running", i/onNode), podSize))
	}

	for fields, want := range map[string]int{"first=node1,second=Running": onNode, "first=node1,second!=Running": 0} {
		must(f.listKeys(selectors{fields: fields})) // learns the size of the bucket
		runtime.GC()

		found := must(f.listKeys(selectors{fields: fields}))

		expect.Equal(t, fields+": objects found", len(found), want)
		expect.Equal(t, fields+": fetched objects", f.indexer.fetched, onNode)
	}
}

// The results of a frequent List stay decoded, so checking their fields justifies no other bucket.
func TestDecodedCandidatesJustifyNoBucket(t *testing.T) {
	const objects, withLabel, size = 1000, 50, 5000
	f := newTwoFieldsFixture(t, 0, 0)
	var results []any
	for i := range objects {
		o := packedOfSize(fmt.Sprint("b/", i), fmt.Sprintf("rare=%t,first=wide", i < withLabel), size)
		f.put(o)
		if i < withLabel {
			results = append(results, must(Decoded(o)))
		}
	}
	list := selectors{labels: "rare=true", fields: "first=wide"}
	must(f.listKeys(list)) // learns the size of the bucket

	found := must(f.listKeys(list))

	expect.Equal(t, "objects found", len(found), withLabel)
	expect.Equal(t, "fetched objects", f.indexer.fetched, withLabel)
	runtime.KeepAlive(results)
}

// A List by indexed fields decodes no object, whichever bucket is smaller.
func TestListByTwoFieldsDecodesNothing(t *testing.T) {
	cases := map[string]struct {
		withFirst, withSecond int
		list                  selectors
		want                  int
	}{
		"the first is smaller":  {10, 40, selectors{fields: "first=true,second=true"}, 10},
		"the second is smaller": {40, 10, selectors{fields: "first=true,second=true"}, 10},
		"both are large":        {90, 80, selectors{fields: "first=true,second=true"}, 80},
		"no object has both":    {40, 40, selectors{fields: "first=true,second=false"}, 0},
		"one is negated":        {40, 10, selectors{fields: "first=true,second!=true"}, 30},
		"only a negated one":    {40, 10, selectors{fields: "second!=true"}, 90},
		"with a label":          {40, 10, selectors{labels: "second=true", fields: "first=true"}, 10},
		"in a namespace":        {40, 10, selectors{namespace: "a", fields: "first=true,second=true"}, 10},
		"with a name":           {40, 10, selectors{fields: "first=true,second=true,metadata.name=3"}, 1},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := newTwoFieldsFixture(t, tc.withFirst, tc.withSecond)

			// The second List already knows the size of a large bucket.
			for _, list := range []string{"first List", "second List"} {
				f.decoded = 0

				found := must(f.listKeys(tc.list))

				expect.Equal(t, "objects found by the "+list, len(found), tc.want)
				expect.Equal(t, "objects decoded by the "+list, f.decoded, 0)
			}
		})
	}
}

// Fetching a bucket copies it. Once its size is known, a List rather decodes a few small objects.
func TestListFetchesNoNeedlessBucket(t *testing.T) {
	f := newTwoFieldsFixture(t, 1, 100)

	for _, wantFetched := range []int{1 + 100, 1} {
		expect.Equal(t, "found", must(f.listKeys(selectors{fields: "first=true,second=true"})), []string{"a/0"})
		expect.Equal(t, "fetched objects", f.indexer.fetched, wantFetched)
	}
}

// Labels are checked before fields, so a candidate that they reject is never decoded, and cannot
// justify fetching another bucket.
func TestCandidatesThatLabelsRejectJustifyNoBucket(t *testing.T) {
	f := newTwoFieldsFixture(t, 60, 100)

	found := must(f.listKeys(selectors{labels: "role=db", fields: "first=true,second=true"}))

	expect.Equal(t, "objects found", len(found), 0)
	expect.Equal(t, "fetched objects", f.indexer.fetched, 60)
}

// The buckets are fetched one after the other, but the result must still show a single moment.
func TestUpdateBetweenTwoBucketsChangesNoResult(t *testing.T) {
	for fields, want := range map[string][]string{"first=true,second=true": {"a/0"}, "first=true,second!=true": {"a/1"}} {
		f := newTwoFieldsFixture(t, 2, 1)
		candidates, rest, err := f.store.candidates(must(f.store.NewQuery(selectors{fields: fields}.listOptions(), apiutil.Typed)))
		expect.ErrorIs(t, "candidates", err, nil)
		f.put(must(packed.Of(configMapKind, configMap("a/0", "first=true,second=true,new=yes"))))
		f.put(must(packed.Of(configMapKind, configMap("a/1", "first=true,second=true"))))

		var found []string
		for _, item := range must(f.store.Filter(candidates, must(f.store.withIntersections(rest, candidates)))) {
			found = append(found, item.Key)
		}

		expect.Equal(t, fields, found, want)
	}
}

// An object that could not be packed is checked by the index function.
func TestListByTwoFieldsIncludesDecodedObjects(t *testing.T) {
	f := newTwoFieldsFixture(t, 2, 1)
	f.put(configMap("b/both", "first=true,second=true"), configMap("b/first", "first=true,second=false"))

	found := must(f.listKeys(selectors{fields: "first=true,second=true"}))

	expect.Equal(t, "found", found, []string{"a/0", "b/both"})
}
