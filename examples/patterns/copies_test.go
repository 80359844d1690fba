// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"math/rand"
	"reflect"
	"testing"

	"k8s.io/apimachinery/pkg/api/apitesting/fuzzer"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// The cache hands out deep copies. If the generated DeepCopy functions are out of date, a copy can
// lose a field or share memory with the cached object.
func TestCopiesAreEqualAndShareNothing(t *testing.T) {
	for _, original := range []runtime.Object{
		&api.BackupList{},
		&api.RestartList{},
		&api.TraceList{},
		&api.RouteList{},
		&api.TokenList{},
		&api.RemoteAppList{},
		&api.BrokerList{},
	} {
		// The same seed gives both objects the same random values, in every field.
		twin := original.DeepCopyObject()
		for _, obj := range []runtime.Object{original, twin} {
			noFuncs := fuzzer.MergeFuzzerFuncs()
			fuzzer.FuzzerFor(noFuncs, rand.NewSource(1), serializer.CodecFactory{}).
				NilChance(0).
				NumElements(2, 2).
				Fill(obj)
		}

		copied := original.DeepCopyObject()
		if !reflect.DeepEqual(copied, original) {
			t.Errorf("the copy of a %T differs", original)
		}

		// Change every value in the copy. The original must still equal its twin.
		fuzzer.ValueFuzz(copied)
		if !reflect.DeepEqual(original, twin) {
			t.Errorf("a %T changes with its copy", original)
		}
	}
}
