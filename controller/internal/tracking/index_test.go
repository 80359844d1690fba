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
)

func selecting(t *testing.T, byLabel, byField string, live bool) *selector {
	parsed, err := labels.Parse(byLabel)
	if err != nil {
		t.Fatal(err)
	}
	return &selector{labels: parsed, fields: fields.ParseSelectorOrDie(byField).Requirements(), live: live}
}

// An event looks only at the notes under its own properties. The rows fill one index.
func TestListIsFiledUnderItsRarestProperty(t *testing.T) {
	var x index[int]
	label := func(key, value string) property { return property{"ns", labelValue, key, value} }
	for _, c := range []struct {
		namespace, byLabel, byField string
		live                        bool
		want                        []property
	}{
		{"ns", "a=2", "", false, []property{label("a", "2")}},
		{"ns", "z==2", "", false, []property{label("z", "2")}},
		{"ns", "a in (1,2),b in (1,2),z=2", "", false, []property{label("b", "1"), label("b", "2")}},
		{"ns", "a!=1,b", "", false, []property{{"ns", labelKey, "b", ""}}},
		{"ns", "", "a!=1,b=2", false, []property{{"ns", indexValue, "b", "2"}}},
		{"ns", "", "b=2", true, []property{{namespace: "ns"}}},
		{"", "", "b=2", true, []property{{}}},
		{"ns", "", "metadata.name=n", true, []property{{"ns", objectName, "", "n"}}},
		{"ns", "", "metadata.name=n", false, []property{{"ns", indexValue, "metadata.name", "n"}}},
		{"", "", "metadata.namespace=other", true, []property{{namespace: "other"}}},
		{"ns", "", "metadata.namespace=other", true, []property{{namespace: "ns"}}},
		{"", "", "metadata.namespace=other", false, []property{{"", indexValue, "metadata.namespace", "other"}}},
	} {
		var got []property
		for _, n := range x.addList(0, c.namespace, selecting(t, c.byLabel, c.byField, c.live)) {
			got = append(got, n.under)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestReadersOfIndexedAndUnknownFields(t *testing.T) {
	var x index[string]
	var notes []*note[string]
	for _, text := range []string{"a=1", "a=2", "b=1", "a=1,b=2", "fails=1", "fails=2", "metadata.name=1", "metadata.name=n"} {
		notes = append(notes, x.addList(text, "ns", selecting(t, "", text, false))...)
	}
	notes = append(notes, x.addGet("get", "ns", "n"))
	x.addList("removed", "ns", selecting(t, "", "b=1", false))[0].remove()
	calls := map[string]int{}
	values := func(_ metav1.Object, field string) ([]string, bool) {
		calls[field]++
		if field == "fails" {
			return nil, false
		}
		return []string{"1"}, true
	}
	got := x.readersOf(&changed{Object: &metav1.ObjectMeta{Namespace: "ns", Name: "n"}, indexValues: values})
	slices.Sort(got)
	if want := "[a=1 b=1 fails=1 fails=2 get metadata.name=1] map[a:1 b:1 fails:1 metadata.name:1]"; fmt.Sprint(got, calls) != want {
		t.Errorf("the readers and the calls of index functions are %v %v, want %s", got, calls, want)
	}
	for _, n := range notes {
		n.remove()
	}
	if len(x.notes)+len(x.fields) != 0 {
		t.Errorf("an index without notes keeps %+v", x)
	}
}
