// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

func TestOptimisticLockSendsTheOriginalVersionAndChangesNoObject(t *testing.T) {
	before, after := pod("p"), pod("p")
	after.ResourceVersion, after.Spec.NodeName = "8", "n2"
	for want, patch := range map[types.PatchType]Patch{
		types.MergePatchType:          MergeFromWithOptions(before, MergeFromWithOptimisticLock{}),
		types.StrategicMergePatchType: StrategicMergeFrom(before, MergeFromWithOptimisticLock{}),
	} {
		data, err := patch.Data(after)
		noError(t, err)
		wantJSON(t, string(want), data, `{"metadata":{"resourceVersion":"7"},"spec":{"nodeName":"n2"}}`)
		if patch.Type() != want || before.ResourceVersion != "7" || after.ResourceVersion != "8" {
			t.Errorf("%s: got %s, and the versions are %q and %q", want, patch.Type(), before.ResourceVersion, after.ResourceVersion)
		}
	}
}

func TestPatchReportsAnObjectThatCannotBeEncoded(t *testing.T) {
	bad := &unstructured.Unstructured{Object: map[string]any{"a": math.NaN()}}
	for _, pair := range [][2]Object{{bad, pod("p")}, {pod("p"), bad}} {
		_, err := MergeFrom(pair[0]).Data(pair[1])
		if !strings.Contains(fmt.Sprint(err), "NaN") {
			t.Errorf("from %T to %T: got %v", pair[0], pair[1], err)
		}
	}
}
