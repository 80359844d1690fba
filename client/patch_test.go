// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"math"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An optimistic lock puts the resourceVersion of the original object into the patch, even if the
// modified object has another one. Computing the patch leaves both objects as they are.
func TestOptimisticLockSendsTheOriginalVersionAndChangesNoObject(t *testing.T) {
	original := pod("p")
	original.ResourceVersion = "7"
	modified := original.DeepCopy()
	modified.ResourceVersion = "8"
	modified.Spec.NodeName = "n2"

	patches := map[types.PatchType]Patch{
		types.MergePatchType:          MergeFromWithOptions(original, MergeFromWithOptimisticLock{}),
		types.StrategicMergePatchType: StrategicMergeFrom(original, MergeFromWithOptimisticLock{}),
	}
	for patchType, patch := range patches {
		t.Run(string(patchType), func(t *testing.T) {
			data, err := patch.Data(modified)

			noError(t, err)
			wantJSON(t, "patch", data, `{"metadata":{"resourceVersion":"7"},"spec":{"nodeName":"n2"}}`)
			expect.Equal(t, "patch type", patch.Type(), patchType)
			expect.Equal(t, "version of the original", original.ResourceVersion, "7")
			expect.Equal(t, "version of the modified object", modified.ResourceVersion, "8")
		})
	}
}

func TestPatchReportsAnObjectThatCannotBeEncoded(t *testing.T) {
	// JSON cannot represent NaN.
	unencodable := &unstructured.Unstructured{Object: map[string]any{"a": math.NaN()}}
	tests := map[string]struct{ original, modified Object }{
		"the original":        {original: unencodable, modified: pod("p")},
		"the modified object": {original: pod("p"), modified: unencodable},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := MergeFrom(tc.original).Data(tc.modified)

			expect.Contains(t, "error", fmt.Sprint(err), "NaN")
		})
	}
}
