// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package crds

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
)

// Real CRDs range from a few kB to several hundred, and most are small.
func TestSizesAreMixed(t *testing.T) {
	var sizes []int
	for _, crd := range All() {
		encoded, err := json.Marshal(crd)
		if err != nil {
			t.Fatal(err)
		}
		sizes = append(sizes, len(encoded))
	}
	slices.Sort(sizes)

	if median := sizes[len(sizes)/2]; median > 30_000 {
		t.Errorf("the median is %d bytes, want at most 30,000", median)
	}
	if largest := slices.Max(sizes); largest < 200_000 {
		t.Errorf("the largest has %d bytes, want at least 200,000", largest)
	}
}

// Shared descriptions would flatter the cache's compression. Every kind has the field apiVersion,
// with the same doc comment.
func TestCRDsShareNoDescription(t *testing.T) {
	crdByDescription := map[string]string{}
	for _, crd := range All() {
		description := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["apiVersion"].Description

		if other, found := crdByDescription[description]; found {
			t.Errorf("%s and %s both have the description %q, want different ones", crd.Name, other, description)
		}
		crdByDescription[description] = crd.Name
	}
}

// Runs of the benchmark can be compared only if they have the same objects.
func TestEachCallReturnsTheSameCRDs(t *testing.T) {
	if !reflect.DeepEqual(All(), All()) {
		t.Error("two calls returned different CRDs, want equal ones")
	}
}
