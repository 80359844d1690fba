// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// populated has 300 objects. Of those, 150 have each value of x, 100 each of y, and 60 each of z and each namespace.
func populated() (r *rig, sorted []*corev1.ConfigMap) {
	r = newRig()
	for n := range 300 {
		z := []string{"", ",z=", ",z=1", ",z=2", ",z=3"}[n%5]
		sorted = append(sorted, configMap(fmt.Sprintf("n%d/%02d", n/60, n%60), fmt.Sprintf("x=%d,y=%d%s", n%2, n%3, z)))
		r.put(sorted[n])
	}
	return r, sorted
}

// The queries outnumber the cursors, so pages are read with and without one.
func TestPagesHaveWhatTheSelectorsOfAPIMachineryMatch(t *testing.T) {
	r, all := populated()
	for _, byLabels := range []string{"", "x=1,y==2", "z in (1,2)", "z in (,1)", "z=", "z!=1", "z notin (1,2)", "z", "!z", "z>1"} {
		for _, byFields := range []string{"", "x=1,y=2", "x!=1,y=2", "metadata.name!=05,y!=1", "metadata.namespace=n1,x=0"} {
			for _, namespace := range []string{"", "n1"} {
				o := selecting(namespace, byLabels, byFields)
				var want []string
				for _, c := range all {
					set := fields.Set{"x": c.Data["x"], "y": c.Data["y"], "metadata.name": c.Name, "metadata.namespace": c.Namespace}
					if cmp.Or(namespace, c.Namespace) == c.Namespace && o.LabelSelector.Matches(labels.Set(c.Labels)) && o.FieldSelector.Matches(set) {
						want = append(want, KeyOf(c))
					}
				}
				o.Limit = int64(max(len(want)/3, 1))
				for keys := range slices.Chunk(want, int(o.Limit)) {
					got := r.page(&o)
					if got != strings.Join(keys, " ") {
						t.Fatalf("%q, %q, %q: got %s, want %v", namespace, byLabels, byFields, got, keys)
					}
				}
				equal(t, o.Continue, "")
				equal(t, r.find(namespace, byLabels, byFields), strings.Join(want, " "))
			}
		}
	}
}

func TestQueryFetchesOnlyItsSmallestBucket(t *testing.T) {
	for query, want := range map[[3]string]int{
		{"n1", "", ""}: 60, {"n1", "x=1", ""}: 30, {"n1", "", "y=1"}: 20, {"", "z in (1,2)", ""}: 120, {"", "x=1,z==1", ""}: 60,
		{"", "x=1,y=1", ""}: 100, {"", "", "x=1,y=1"}: 100, {"", "x=1", "y=1"}: 100,
	} {
		r, _ := populated()
		cost := func() int {
			r.find(query[0], query[1], query[2])
			return r.fetched
		}
		first, second := cost(), cost()
		r.store.ForgetHints()
		again := cost()
		if second != want || again != first || query[0] != "" && first != want {
			t.Errorf("%q fetches %d, then %d, and without hints %d; the smallest bucket has %d", query, first, second, again, want)
		}
	}
}

func TestOnlySixteenLabelsGetAnIndex(t *testing.T) {
	r := newRig()
	r.put(configMap("ns/other", ""))
	for n := range 18 {
		label := fmt.Sprintf("l%d=v", n)
		r.put(configMap("ns/a", label))
		equal(t, r.find("", label, ""), "ns/a")
		equal(t, r.fetched == 1, n < 16)
	}
}

func TestFieldWithSeveralValues(t *testing.T) {
	r := newRig()
	r.put(configMap("ns/a", "y=1_2"), configMap("b", "y=2"))
	equal(t, r.find("", "", "y=2"), "b ns/a")
	equal(t, r.find("ns", "", "y=1,y=2"), "ns/a")
	equal(t, r.find("", "", "y!=2"), "")
	for field, want := range map[string]string{"x": "[0] true", "y": "[1 2] true", "z": "[] false"} {
		equal(t, fmt.Sprint(r.store.FieldValues(configMap("ns/a", "x=0,y=1_2"), field)), want)
	}
	equal(t, fmt.Sprint(r.store.FieldValues(configMap("ns/a", "y=panic"), "y")), "[] false")
}

func TestEachFieldNeedsAnIndexThatWorks(t *testing.T) {
	r := newRig()
	r.put(configMap("ns/a", "x=1,y=panic"))
	equal(t, r.find("", "", "x=1,z=1"), "Index with name field:z does not exist")
	for _, byFields := range []string{"y=1", "y!=1", "metadata.name=a,y=1"} {
		equal(t, strings.HasSuffix(r.find("", "", byFields), "fails for ns/a: the index function panicked: no value"), true)
	}
	equal(t, IndexesFor(fields.ParseSelectorOrDie("a=1,metadata.name=n,metadata.namespace=n,z!=1")), []string{"field:a", "field:z"})
}

func TestOnlyIndexedQueriesOfAllNamespacesSkipUnreadableObjects(t *testing.T) {
	r := newRig()
	r.put(unreadable("ns/a", false), configMap("ns/b", "y=1"))
	equal(t, r.find("", "", "metadata.namespace=ns"), "ns/a ns/b")
	equal(t, r.find("", "", "y=1"), "ns/b")
	equal(t, strings.HasSuffix(r.find("ns", "", "y=1"), "ns/a: broken"), true)
}

func TestCountOfASelection(t *testing.T) {
	r, _ := populated()
	for want, selection := range map[int]ownwrites.Selection{
		300: {}, 60: {Namespace: "n1"}, 5: {Name: "07"}, 100: {Labels: must(labels.Parse("y=1"))},
	} {
		equal(t, r.store.Count(selection), want)
	}
}

func TestPartOfAQueryThatAServerCanApply(t *testing.T) {
	s := newRig().store
	selection := func(namespace, byFields string, byNamespaceField bool) ownwrites.Selection {
		return must(s.NewQuery(new(selecting(namespace, "", byFields)), apiutil.Typed)).Selection(byNamespaceField)
	}
	const both = "metadata.name=a,metadata.namespace=ns"
	equal(t, selection("", both, true), ownwrites.Selection{Namespace: "ns", Name: "a"})
	equal(t, selection("", both, false), ownwrites.Selection{Name: "a"})
	equal(t, selection("own", both, true), ownwrites.Selection{Namespace: "own", Name: "a"})
	equal(t, selection("", "metadata.name!=a,metadata.namespace!=ns,x=1", true), ownwrites.Selection{})
	equal(t, s.AddIndexers(byData("metadata.name")), nil) // the field now has other values than on the server
	equal(t, selection("", both, true), ownwrites.Selection{Namespace: "ns"})
}

func TestOnlyFieldsMakeAMatchUncertain(t *testing.T) {
	for query, want := range map[[3]string]string{
		{"ns", "x=1", ""}: "true true", {"ns", "x=1", "y=1"}: "true false", {"ns", "x=2", "y=1"}: "false true", {"other", "", ""}: "false true",
	} {
		q := must(newRig().store.NewQuery(new(selecting(query[0], query[1], query[2])), apiutil.Typed))
		equal(t, fmt.Sprint(q.MaySelect("ns/a", labels.Set{"x": "1"})), want)
	}
}
