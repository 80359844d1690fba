// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The fake client refuses the same patches as the server, for the same reasons.
func TestRefusedPatches(t *testing.T) {
	clients := map[string]client.Client{
		"server": newServer(t),
		"fake":   fake.NewClientBuilder().WithServerBehaviour(fake.Identity).Build(),
	}
	for name, c := range clients {
		t.Run(name+"/field validation", func(t *testing.T) { testPatchValidation(t, c) })
		t.Run(name+"/replaced object", func(t *testing.T) { testPatchOfReplacedObject(t, c) })
	}
}

func testPatchValidation(t *testing.T, c client.Client) {
	tests := map[string]struct {
		patchType   types.PatchType
		body        string
		wantInvalid bool
	}{
		"merge, unknown field":     {patchType: types.MergePatchType, body: `{"dada":"x"}`, wantInvalid: true},
		"strategic, unknown field": {patchType: types.StrategicMergePatchType, body: `{"dada":"x"}`, wantInvalid: true},
		"JSON, unknown field":      {patchType: types.JSONPatchType, body: `[{"op":"add","path":"/dada","value":"x"}]`, wantInvalid: true},
		"known field":              {patchType: types.MergePatchType, body: `{"data":{"k":"v"}}`},
		"empty":                    {patchType: types.MergePatchType, body: `{}`},
		"unknown field is removed": {patchType: types.MergePatchType, body: `{"dada":null}`},
		"directive":                {patchType: types.StrategicMergePatchType, body: `{"metadata":{"labels":{"$patch":"replace","k":"v"}}}`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			obj := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", GenerateName: "strict-"}}
			obj.Labels = map[string]string{"app": "web"}
			must(t, c.Create(t.Context(), obj))
			patch := client.RawPatch(tc.patchType, []byte(tc.body))

			strictErr := c.Patch(t.Context(), obj, patch, client.FieldValidation(metav1.FieldValidationStrict))
			plainErr := c.Patch(t.Context(), obj, patch)

			if tc.wantInvalid {
				expect.Equal(t, "strict patch", apierrors.ReasonForError(strictErr), metav1.StatusReasonInvalid)
			} else {
				expect.ErrorIs(t, "strict patch", strictErr, nil)
			}
			expect.ErrorIs(t, "plain patch", plainErr, nil)
		})
	}
}

func testPatchOfReplacedObject(t *testing.T, c client.Client) {
	old := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "replaced"}}
	successor := old.DeepCopy()
	must(t, c.Create(t.Context(), old))
	must(t, c.Update(t.Context(), old)) // the fake client gives each new object the version 1
	must(t, c.Delete(t.Context(), old))
	must(t, c.Create(t.Context(), successor))
	withoutUID := old.DeepCopy()
	withoutUID.UID = "" // so that the patches contain the old UID

	lockedErr := c.Patch(t.Context(), old, client.MergeFromWithOptions(withoutUID, client.MergeFromWithOptimisticLock{}))
	unlockedErr := c.Patch(t.Context(), old, client.MergeFrom(withoutUID))

	expect.Equal(t, "patch with a lock", apierrors.ReasonForError(lockedErr), metav1.StatusReasonConflict)
	expect.Equal(t, "patch without a lock", apierrors.ReasonForError(unlockedErr), metav1.StatusReasonInvalid)
}
