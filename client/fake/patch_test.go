// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// invalidPatches are patches for the Pod a/x, with the API server's response to each.
var invalidPatches = map[string]struct {
	patchType   types.PatchType
	data        string
	wantCode    int32
	wantText    string
	wantInCause bool // the text is also in a cause of the status
}{
	"null merge patch": {
		patchType: types.MergePatchType, data: `null`,
		wantCode: http.StatusBadRequest, wantText: "error decoding patch",
	},
	"null strategic patch": {
		patchType: types.StrategicMergePatchType, data: `null`,
		wantCode: http.StatusBadRequest, wantText: "error decoding patch",
	},
	"unknown directive": {
		patchType: types.StrategicMergePatchType, data: `{"spec":{"$patch":"odd"}}`,
		wantCode: http.StatusUnprocessableEntity, wantText: "odd", wantInCause: true,
	},
	"absent path": {
		patchType: types.JSONPatchType, data: `[{"op":"remove","path":"/absent"}]`,
		wantCode: http.StatusUnprocessableEntity, wantText: "absent", wantInCause: true,
	},
	"unknown patch type": {
		patchType: "application/odd", data: `{}`,
		wantCode: http.StatusUnsupportedMediaType, wantText: "Unsupported Media Type",
	},
	"invalid YAML": {
		patchType: types.ApplyPatchType, data: `a: [`,
		wantCode: http.StatusBadRequest, wantText: "error decoding YAML: yaml",
	},
	"apply of a list": {
		patchType: types.ApplyPatchType, data: `[]`,
		wantCode: http.StatusBadRequest, wantText: "error decoding YAML",
	},
	"apply without a kind": {
		patchType: types.ApplyPatchType, data: `spec: {}`,
		wantCode: http.StatusBadRequest, wantText: `set apiVersion "v1" and kind "Pod"`,
	},
	"another namespace": {
		patchType: types.ApplyPatchType, data: "apiVersion: v1\nkind: Pod\nmetadata: {namespace: b}",
		wantCode: http.StatusBadRequest, wantText: "namespace",
	},
	"wrong type of a field": {
		patchType: types.ApplyPatchType, data: "apiVersion: v1\nkind: Pod\nspec: 5",
		wantCode: http.StatusInternalServerError, wantText: "cannot restore struct",
	},
}

// An invalid patch fails with a StatusError, and leaves the object unchanged.
func TestInvalidPatches(t *testing.T) {
	c := schemalessBuilder().WithObjects(emptyManifest(podKind)).Build()
	for name, test := range invalidPatches {
		t.Run(name, func(t *testing.T) {
			patch := client.RawPatch(test.patchType, []byte(test.data))

			err := c.Patch(t.Context(), emptyManifest(podKind), patch, ownerMe)

			statusErr, ok := errors.AsType[*apierrors.StatusError](err)
			if !ok {
				t.Fatalf("got %#v, want a StatusError", err)
			}
			expect.Equal(t, "code", statusErr.Status().Code, test.wantCode)
			expect.Equal(t, "status", statusErr.Status().Status, metav1.StatusFailure)
			expect.Contains(t, "error", err.Error(), test.wantText)

			cause, _ := apierrors.StatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
			expect.Equal(t, "a cause has the text", strings.Contains(cause.Message, test.wantText), test.wantInCause)
		})
	}

	const initialVersion = `"999"`
	expect.Equal(t, "resourceVersion", storedJSON(t, c, podKind, "metadata.resourceVersion"), initialVersion)
}

// The lock cannot be computed without a resourceVersion, but NotFound takes precedence over that.
func TestPatchWithALockOfAnAbsentObjectIsNotFound(t *testing.T) {
	patch := client.MergeFromWithOptions(cm("a", "x"), client.MergeFromWithOptimisticLock{})

	err := NewFakeClient().Patch(t.Context(), cm("a", "x"), patch)

	failsWith(t, "Patch", err, metav1.StatusReasonNotFound)
}

// Each way to apply conflicts with the manager of a field, unless Force is true.
func TestEachApplyTakesAFieldOnlyWithForce(t *testing.T) {
	tests := map[string]struct {
		force *bool
		want  metav1.StatusReason
	}{
		"Force unset": {force: nil, want: metav1.StatusReasonConflict},
		"Force false": {force: new(false), want: metav1.StatusReasonConflict},
		"Force true":  {force: new(true), want: noError},
	}
	for _, via := range []string{"Apply", "Patch", "status", "scale"} {
		for name, test := range tests {
			c := schemalessBuilder().Build()
			deployment := manifest(deploymentKind, "spec: {replicas: 1}, status: {replicas: 1}")
			must(t, c.Create(t.Context(), deployment, ownerYou))

			err := applyTwoReplicas(t.Context(), c, via, test.force)

			failsWith(t, via+" with "+name, err, test.want)
		}
	}
}

// applyTwoReplicas applies the Deployment as the manager "me", via a method or a subresource.
func applyTwoReplicas(ctx context.Context, c client.Client, via string, force *bool) error {
	config := applyConfig(deploymentKind, "spec: {replicas: 2}, status: {replicas: 2}")
	options := client.ApplyOptions{Force: force, FieldManager: "me"}
	switch via {
	case "Apply":
		return c.Apply(ctx, config, &options)
	case "Patch":
		const withoutName = "apiVersion: apps/v1\nkind: Deployment\nspec: {replicas: 2}"
		patch := client.RawPatch(types.ApplyPatchType, []byte(withoutName))
		return c.Patch(ctx, emptyManifest(deploymentKind), patch, &client.PatchOptions{Force: force}, ownerMe)
	default:
		return c.SubResource(via).Apply(ctx, config, &client.SubResourceApplyOptions{ApplyOptions: options})
	}
}
