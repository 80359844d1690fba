// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

func TestInvalidPatches(t *testing.T) {
	c := withTargets(schemaless()).Build()
	for _, test := range []struct {
		kind       types.PatchType
		data, says string
		code       int32
	}{
		{types.MergePatchType, `null`, "error decoding patch", 400},
		{types.StrategicMergePatchType, `null`, "error decoding patch", 400},
		{types.StrategicMergePatchType, `{"spec":{"$patch":"odd"}}`, "odd", 422},
		{types.JSONPatchType, `[{"op":"remove","path":"/absent"}]`, "absent", 422},
		{"application/odd", `{}`, "Unsupported Media Type", 415},
		{types.ApplyPatchType, `a: [`, "error decoding YAML: yaml", 400},
		{types.ApplyPatchType, `[]`, "error decoding YAML", 400},
		{types.ApplyPatchType, `spec: {}`, `set apiVersion "v1" and kind "Pod"`, 400},
		{types.ApplyPatchType, "apiVersion: v1\nkind: Pod\nmetadata: {namespace: b}", "namespace", 400},
		{types.ApplyPatchType, "apiVersion: v1\nkind: Pod\nspec: 5", "cannot restore struct", 500},
	} {
		err := c.Patch(t.Context(), manifest("v1 Pod", ""), client.RawPatch(test.kind, []byte(test.data)), me)
		got, ok := errors.AsType[*apierrors.StatusError](err)
		if !ok || got.Status().Code != test.code || got.Status().Status != "Failure" || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%v: got %#v", test, err)
		}
		cause, _ := apierrors.StatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
		equal(t, test.data+" has a cause", strings.Contains(cause.Message, test.says), test.code == 422)
	}
	equal(t, "resourceVersion", storedAt(t, c, "v1 Pod", "metadata.resourceVersion"), `"999"`)
}

func TestPatchWithALockOfAnAbsentObjectIsNotFound(t *testing.T) {
	patch := client.MergeFromWithOptions(cm("a", "x"), client.MergeFromWithOptimisticLock{})
	failsWith(t, "patch", NewFakeClient().Patch(t.Context(), cm("a", "x"), patch), metav1.StatusReasonNotFound)
}

func TestEachApplyTakesAFieldOnlyWithForce(t *testing.T) {
	for _, name := range []string{"Apply", "Patch", "status", "scale"} {
		for force, want := range map[*bool]metav1.StatusReason{nil: "Conflict", new(false): "Conflict", new(true): ""} {
			ctx, c := t.Context(), schemaless().Build()
			must(t, c.Create(ctx, manifest(deploymentKind, "spec: {replicas: 1}, status: {replicas: 1}"), you))
			config := configuration(deploymentKind, "spec: {replicas: 2}, status: {replicas: 2}")
			options := client.ApplyOptions{Force: force, FieldManager: "me"}
			var err error
			switch name {
			case "Apply":
				err = c.Apply(ctx, config, &options)
			case "Patch":
				nameless := client.RawPatch(types.ApplyPatchType, []byte("apiVersion: apps/v1\nkind: Deployment\nspec: {replicas: 2}"))
				err = c.Patch(ctx, manifest(deploymentKind, ""), nameless, &client.PatchOptions{Force: force}, me)
			default:
				err = c.SubResource(name).Apply(ctx, config, &client.SubResourceApplyOptions{ApplyOptions: options})
			}
			failsWith(t, name+" with force "+text(force), err, want)
		}
	}
}
