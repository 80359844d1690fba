// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// defaulterThatSets returns a webhook that replaces the content of each object with the given JSON.
func defaulterThatSets(content string) *admission.Webhook {
	replace := func(_ context.Context, obj *unstructured.Unstructured) error {
		obj.Object = nil
		return json.Unmarshal([]byte(content), &obj.Object)
	}
	return admission.WithDefaulter(nil, defaultWith[*unstructured.Unstructured](replace))
}

// hardShapes build JSON documents whose size is proportional to n, with leaf as every value.
// Their paths grow with n too, so a naive diff has quadratic cost.
var hardShapes = map[string]func(n int, leaf string) string{
	"deep": nestedJSON,
	"long key": func(n int, leaf string) string {
		return fmt.Sprintf(`{%q:%s}`, strings.Repeat("k", 40*n), jsonList(leaf, n))
	},
}

// The cost of a patch must grow linearly with the object. The test counts allocations and bytes,
// which do not depend on the speed of the machine.
func TestPatchesAreLinear(t *testing.T) {
	const smallSize, largeSize = 32, 8 * 32
	const maxGrowth = 12 // linear growth would be 8, quadratic 64
	for name, shape := range hardShapes {
		t.Run(name, func(t *testing.T) {
			smallAllocs, smallBytes := measurePatch(t, shape(smallSize, "1"), shape(smallSize, "2"))
			largeAllocs, largeBytes := measurePatch(t, shape(largeSize, "1"), shape(largeSize, "2"))

			if largeBytes == 0 {
				t.Error("the large object got no patch")
			}
			if largeAllocs > maxGrowth*smallAllocs {
				t.Errorf("allocations grew from %v to %v, want at most %d-fold", smallAllocs, largeAllocs, maxGrowth)
			}
			if largeBytes > maxGrowth*smallBytes {
				t.Errorf("the patch grew from %d to %d bytes, want at most %d-fold", smallBytes, largeBytes, maxGrowth)
			}
		})
	}
}

// measurePatch returns the cost of a defaulter that changes one JSON document into another.
func measurePatch(t *testing.T, from, to string) (allocations float64, patchBytes int) {
	hook := defaulterThatSets(to)
	var request admission.Request
	request.Object = raw(from)
	allocations = testing.AllocsPerRun(3, func() { patchBytes = len(hook.Handle(t.Context(), request).Patch) })
	return allocations, patchBytes
}

// MultiMutatingHandler applies each patch for the next handler, which copies a list for each
// insertion or removal, and a value for each level above it. So a change that needs over 1000
// operations, or is over 32 levels deep, must become one replacement.
func TestPatchesOfLongLists(t *testing.T) {
	longList := jsonList("1", 2000)
	tests := map[string]struct {
		from, to string
		wantOps  int
	}{
		"many removals":      {from: longList, to: "[1]", wantOps: 1},
		"many insertions":    {from: "[1]", to: longList, wantOps: 1},
		"few insertions":     {from: longList, to: jsonList("1", 2000+256), wantOps: 256},
		"all numbers change": {from: longList, to: jsonList("2", 2000), wantOps: 1},
		"all objects change": {from: jsonList(`{"name":"a"}`, 2000), to: jsonList(`{"name":"b"}`, 2000), wantOps: 1},
		"deep change":        {from: nestedJSON(40, "[1,1]"), to: nestedJSON(40, "[2,2]"), wantOps: 1},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			// The field "a" changes too, and must keep an operation of its own.
			var request admission.Request
			request.Object = raw(`{"a":1,"list":` + tc.from + "}")
			want := `{"a":2,"list":` + tc.to + "}"
			var got string
			nextHandler := admission.HandlerFunc(func(_ context.Context, req admission.Request) admission.Response {
				got = string(req.Object.Raw)
				return admission.Allowed("")
			})
			handler := admission.MultiMutatingHandler(defaulterThatSets(want), nextHandler)

			response := handler.Handle(t.Context(), request)

			expect.Equal(t, `operations besides the one for "a"`, len(response.Patches)-1, tc.wantOps)
			expect.Equal(t, "object passed to the next handler", got, want)
		})
	}
}

// BenchmarkHardPatches compares PatchResponseFromRaw with the library that controller-runtime uses.
func BenchmarkHardPatches(b *testing.B) {
	for name, shape := range hardShapes {
		for _, n := range []int{1000, 4000} {
			from, to := []byte(shape(n, "1")), []byte(shape(n, "2"))
			b.Run(fmt.Sprint(name, "/", n, "/wherry"), func(b *testing.B) {
				for b.Loop() {
					admission.PatchResponseFromRaw(from, to)
				}
			})
			b.Run(fmt.Sprint(name, "/", n, "/jsonpatch"), func(b *testing.B) {
				for b.Loop() {
					if _, err := jsonpatch.CreatePatch(from, to); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
