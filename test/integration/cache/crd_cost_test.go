// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	goruntime "runtime"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A List of one CRD by its group and kind decodes that CRD twice: to check the group, and for the
// caller. It must not decode the whole group. The test is not parallel, because it measures the
// whole process.
func TestListOfOneCRDByTwoIndexesCostsAboutTwoGets(t *testing.T) {
	const crdsInGroup, maxGets = 40, 3
	var group []*crd
	for range crdsInGroup {
		member := crdWithFields(t, uniqueKind(), 200)
		member.Spec.Versions[0].Served = false // spares the server most of its work
		must(t, live.Create(t.Context(), member))
		group = append(group, member)
	}
	for _, member := range group {
		waitUntilEstablished(t, live, member.Name)
	}

	c := newCluster(t, config, func(o *cluster.Options) {
		o.Cache.DefaultLabelSelector = labels.SelectorFromSet(labels.Set{"set": t.Name()})
	})
	byGroup := func(obj client.Object) []string { return []string{obj.(*crd).Spec.Group} }
	byKind := func(obj client.Object) []string { return []string{obj.(*crd).Spec.Names.Kind} }
	must(t, c.GetFieldIndexer().IndexField(t.Context(), &crd{}, "group", byGroup))
	must(t, c.GetFieldIndexer().IndexField(t.Context(), &crd{}, "kind", byKind))
	begin(t, c)

	wanted := group[0]
	get := allocationsAfterGC(func() {
		must(t, c.GetClient().Get(t.Context(), client.ObjectKeyFromObject(wanted), &crd{}))
	})

	inGroup := fields.OneTermEqualSelector("group", wanted.Spec.Group)
	ofKind := fields.OneTermEqualSelector("kind", wanted.Spec.Names.Kind)
	for name, selector := range map[string]fields.Selector{
		"group first": fields.AndSelectors(inGroup, ofKind),
		"kind first":  fields.AndSelectors(ofKind, inGroup),
	} {
		var found apiextensionsv1.CustomResourceDefinitionList
		list := allocationsAfterGC(func() {
			must(t, c.GetClient().List(t.Context(), &found, client.MatchingFieldsSelector{Selector: selector}))
		})

		expect.Equal(t, name+": listed CRDs", len(found.Items), 1)
		if list > maxGets*get {
			t.Errorf("%s: got %d allocations, want at most %d times the %d of a Get", name, list, maxGets, get)
		}
	}
}

// allocationsAfterGC returns how often read allocates when the cache has no decoded objects left
// from earlier calls. It takes the lower of two measurements, because other goroutines allocate
// too.
func allocationsAfterGC(read func()) uint64 {
	measure := func() uint64 {
		before := statsAfterGC()
		read()
		var after goruntime.MemStats
		goruntime.ReadMemStats(&after)
		return after.Mallocs - before.Mallocs
	}
	return min(measure(), measure())
}
