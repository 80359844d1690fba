// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kruntime "k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests limit the peak of a start on a server that doesn't stream lists.

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// When the first item is transformed, the others are in memory only as part of the response.
func TestPlainListIsFinishedItemByItem(t *testing.T) {
	const items, itemSize = 20, 200_000
	var heapAtFirstItem, heapAtLastItem int
	dropData := func(in any) (any, error) {
		heapAtLastItem = liveHeap()
		if heapAtFirstItem == 0 {
			heapAtFirstItem = heapAtLastItem
		}
		in.(*corev1.ConfigMap).Data = nil
		return in, nil
	}
	sourceSetup{scope: Scope{Transform: dropData}}.run(t, func(t *testing.T, f *fixture) {
		var objects []string
		for i := range items {
			objects = append(objects, objectJSON(fmt.Sprint(i), listVersion, `,"data":{"k":"`+strings.Repeat("x", itemSize)+`"}`))
		}

		f.listAndStore(listVersion, objects...)

		if waiting := (heapAtFirstItem - heapAtLastItem) / itemSize; waiting > items/4 {
			t.Errorf("%d decoded items waited for their transform, want at most %d", waiting, items/4)
		}
	})
}

// The response is held whole, so a program that has asked to save memory gets small ones.
// Metadata is never packed, so more requests would gain it nothing.
func TestKindThatIsPackedOnRequestHasSmallPages(t *testing.T) {
	type testCase struct {
		packed  *bool
		example kruntime.Object
		want    int64
	}
	cases := map[string]testCase{
		"default":                {want: 5000},
		"false":                  {packed: new(false), want: 5000},
		"true":                   {packed: new(true), want: 500},
		"true, but for metadata": {packed: new(true), example: &metav1.PartialObjectMetadata{}, want: 5000},
	}
	runCases(t, cases, func(t *testing.T, tc testCase) {
		sourceSetup{example: tc.example, scope: Scope{Packed: tc.packed}}.run(t, func(t *testing.T, f *fixture) {
			f.answerWith(listAnswer(listVersion))

			must(f.listAll(t.Context(), metav1.ListOptions{Limit: 1}))

			expect.Equal(t, "requests", f.takeRequests(), []string{fmt.Sprint("configmaps?limit=", tc.want)})
		})
	})
}
