// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The index files each read, as a "note", under a property that all matching objects have, such as
// a label. An event then needs to check only the notes under the properties of its own object.

// A listRead describes a List. It is live if it goes to the API server instead of the cache.
type listRead struct {
	namespace, labels, fields string
	live                      bool
}

func addList(t *testing.T, idx *index[string], reader string, read listRead) []*note[string] {
	t.Helper()
	byLabel, err := labels.Parse(read.labels)
	if err != nil {
		t.Fatal(err)
	}
	byField := fields.ParseSelectorOrDie(read.fields).Requirements()
	return idx.addList(reader, read.namespace, &selector{labels: byLabel, fields: byField, live: read.live})
}

// Of the requirements that can be indexed, a List is filed under the one with the fewest notes.
func TestListIsFiledUnderItsRarestProperty(t *testing.T) {
	var idx index[string] // shared by all steps
	expectFiledUnder := func(read listRead, want ...property) {
		t.Helper()
		var got []property
		for _, added := range addList(t, &idx, "reader", read) {
			got = append(got, added.under)
		}
		expect.Equal(t, fmt.Sprintf("properties of %+v", read), got, want)
	}
	label := func(key, value string) property {
		return property{namespace: "ns", of: labelValue, key: key, value: value}
	}

	// Once a=2 and z=2 have notes, the requirement on b is the rarest.
	expectFiledUnder(listRead{namespace: "ns", labels: "a=2"}, label("a", "2"))
	expectFiledUnder(listRead{namespace: "ns", labels: "z==2"}, label("z", "2"))
	expectFiledUnder(listRead{namespace: "ns", labels: "a in (1,2),b in (1,2),z=2"},
		label("b", "1"), label("b", "2"))

	// A requirement with != cannot be indexed.
	expectFiledUnder(listRead{namespace: "ns", labels: "a!=1,b"},
		property{namespace: "ns", of: labelKey, key: "b"})
	expectFiledUnder(listRead{namespace: "ns", fields: "a!=1,b=2"},
		property{namespace: "ns", of: indexValue, key: "b", value: "2"})

	// A live List cannot use the program's field indexes.
	expectFiledUnder(listRead{namespace: "ns", fields: "b=2", live: true},
		property{namespace: "ns", of: wholeNamespace})
	expectFiledUnder(listRead{fields: "b=2", live: true},
		property{namespace: metav1.NamespaceAll, of: wholeNamespace})

	// In a live List, metadata.name is the name. In the cache, an index may redefine it.
	expectFiledUnder(listRead{namespace: "ns", fields: "metadata.name=n", live: true},
		property{namespace: "ns", of: objectName, value: "n"})
	expectFiledUnder(listRead{namespace: "ns", fields: "metadata.name=n"},
		property{namespace: "ns", of: indexValue, key: "metadata.name", value: "n"})

	// The same goes for metadata.namespace, unless the List already has a namespace.
	expectFiledUnder(listRead{fields: "metadata.namespace=other", live: true},
		property{namespace: "other", of: wholeNamespace})
	expectFiledUnder(listRead{namespace: "ns", fields: "metadata.namespace=other", live: true},
		property{namespace: "ns", of: wholeNamespace})
	expectFiledUnder(listRead{fields: "metadata.namespace=other"},
		property{of: indexValue, key: "metadata.namespace", value: "other"})
}

// An event calls each index function once. If that fails, the object could have any value, so all
// readers of the field are affected.
func TestReadersOfIndexedAndUnknownFields(t *testing.T) {
	var idx index[string]
	var notes []*note[string]
	selectors := []string{"a=1", "a=2", "b=1", "a=1,b=2", "fails=1", "fails=2", "metadata.name=1", "metadata.name=n"}
	for _, text := range selectors { // Each reader is named after its selector.
		notes = append(notes, addList(t, &idx, text, listRead{namespace: "ns", fields: text})...)
	}
	notes = append(notes, idx.addGet("get", "ns", "n"))
	// Removing a note must leave the other one for b=1 in effect.
	addList(t, &idx, "removed", listRead{namespace: "ns", fields: "b=1"})[0].remove()

	// Every working index returns "1", even that for metadata.name.
	calls := map[string]int{}
	indexValues := func(_ metav1.Object, field string) (values []string, ok bool) {
		calls[field]++
		if field == "fails" {
			return nil, false
		}
		return []string{"1"}, true
	}

	got := idx.readersOf(&changed{Object: &metav1.ObjectMeta{Namespace: "ns", Name: "n"}, indexValues: indexValues})

	slices.Sort(got)
	expect.Equal(t, "readers", got, []string{"a=1", "b=1", "fails=1", "fails=2", "get", "metadata.name=1"})
	expect.Equal(t, "index calls", calls, map[string]int{"a": 1, "b": 1, "fails": 1, "metadata.name": 1})

	for _, added := range notes {
		added.remove()
	}
	expect.Equal(t, "properties after removing all notes", len(idx.notes), 0)
	expect.Equal(t, "fields after removing all notes", len(idx.fields), 0)
}

// Removing any note of a property leaves the others, in the order of their arrival.
func TestRemovingANoteKeepsItsNeighbors(t *testing.T) {
	for removed := range 3 {
		var idx index[int]
		notes := []*note[int]{idx.addGet(0, "ns", "n"), idx.addGet(1, "ns", "n"), idx.addGet(2, "ns", "n")}

		notes[removed].remove()
		idx.addGet(3, "ns", "n")

		got := idx.readersOf(&changed{Object: &metav1.ObjectMeta{Namespace: "ns", Name: "n"}})
		expect.Equal(t, fmt.Sprint("readers without ", removed), got, slices.Delete([]int{0, 1, 2, 3}, removed, removed+1))
	}
}
