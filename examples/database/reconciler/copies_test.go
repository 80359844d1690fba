// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"math/rand"
	"reflect"
	"testing"

	"k8s.io/apimachinery/pkg/api/apitesting/fuzzer"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
)

func TestCopiesAreEqualAndShareNothing(t *testing.T) {
	for _, original := range []runtime.Object{&Database{}, &DatabaseList{}} {
		twin := original.DeepCopyObject()
		for _, obj := range []runtime.Object{original, twin} {
			fuzzer.FuzzerFor(fuzzer.MergeFuzzerFuncs(), rand.NewSource(1), serializer.CodecFactory{}).NilChance(0).NumElements(2, 2).Fill(obj)
		}
		copied := original.DeepCopyObject()
		if !reflect.DeepEqual(copied, original) {
			t.Errorf("the copy of a %T differs", original)
		}
		fuzzer.ValueFuzz(copied)
		if !reflect.DeepEqual(original, twin) {
			t.Errorf("a %T changes with its copy", original)
		}
	}
}
