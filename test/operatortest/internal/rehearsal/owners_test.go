// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// childWriter lets the example write ConfigMaps, and set references to Secrets.
const childWriter = `
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: more}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: ["*"]}
- {apiGroups: [""], resources: [secrets/finalizers], verbs: [update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: more}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: more}
subjects: [{kind: Group, apiGroup: rbac.authorization.k8s.io, name: "system:serviceaccounts:operator-system"}]
`

const wantOwnerWarning = addMarkersHeading + `
	// +kubebuilder:rbac:groups="",resources=nodes/finalizers,verbs=update
	// +kubebuilder:rbac:groups=batch,resources=jobs/finalizers,verbs=update
	// +kubebuilder:rbac:groups=networking.k8s.io,resources=ingresses/finalizers,verbs=update

config/rbac/role.yaml has these permissions, but the manifests do not grant them to the operator.
Check the roles and bindings that make render prints:
	websites/finalizers.web.example.com in the namespace default: update`

// On OpenShift, an owner reference with blockOwnerDeletion needs permission to update the owner's
// finalizers. Most clusters do not check that, so a missing permission is only a warning.
func TestOwnersWithoutPermissionAreAWarning(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	withoutWebsiteRule := replaceOnce(t, renderExample(t), "websites/finalizers", "others/finalizers")
	rehearsal := startExample(t, withoutWebsiteRule+childWriter)
	defer func() {
		expect.ErrorIs(t, "Stop", rehearsal.Stop(), nil)
		expect.Equal(t, "warning", rehearsal.OwnerWarning().String(), wantOwnerWarning)
	}()
	asOperator := newOperatorClient(t, rehearsal)
	asOtherUser := client.WithFieldOwner(newClient(t, rehearsal.Config), "other")
	const blocking, notBlocking = true, false

	// These owners are in the warning, whichever field manager the operator uses.
	harness.Must(t, asOperator.Create(ctx, childOf("networking.k8s.io/v1", "Ingress", blocking)))
	harness.Must(t, asOperator.Create(ctx, childOf("v1", "Node", blocking), client.FieldOwner("named")))

	// These are not: one is permitted, one does not block deletion, and one is of an unknown kind.
	harness.Must(t, asOperator.Create(ctx, childOf("v1", "Secret", blocking)))
	harness.Must(t, asOperator.Create(ctx, childOf("v1", "Pod", notBlocking)))
	harness.Must(t, asOperator.Create(ctx, childOf("a.io/v1", "Uninstalled", blocking)))

	// A patch that adds a Job as an owner is in the warning. Until then, an owner of an unknown kind
	// keeps the garbage collector from deleting the object.
	adopted := childOf("a.io/v1", "Adopted", notBlocking)
	harness.Must(t, asOtherUser.Create(ctx, adopted))
	addOwner := client.RawPatch(types.JSONPatchType, []byte(`[{
		"op": "add", "path": "/metadata/ownerReferences/-",
		"value": {"apiVersion": "batch/v1", "kind": "Job", "name": "a", "uid": "uid-of-Job",
			"blockOwnerDeletion": true}}]`))
	harness.Must(t, asOperator.Patch(ctx, adopted, addOwner))

	// Labelling an object is not, because somebody else has set its owner.
	labelled := childOf("apps/v1", "ReplicaSet", blocking)
	labelled.Finalizers = []string{"a.io/keep"} // so that it outlasts garbage collection
	harness.Must(t, asOtherUser.Create(ctx, labelled))
	addLabel := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"a": "b"}}}`))
	harness.Must(t, asOperator.Patch(ctx, labelled, addLabel))

	// The running operator makes a Website the owner of a Deployment, which is in the warning.
	harness.Must(t, asOtherUser.Create(ctx, website("a")))
	retryUntilSuccess(t, rehearsal, func(ctx context.Context) error {
		return asOtherUser.Get(ctx, client.ObjectKey{Namespace: "default", Name: "a"}, &appsv1.Deployment{})
	})
}

// childOf returns a ConfigMap with one owner, which does not exist.
func childOf(apiVersion, kind string, blocking bool) *corev1.ConfigMap {
	owner := metav1.OwnerReference{APIVersion: apiVersion, Kind: kind, Name: "a", BlockOwnerDeletion: &blocking}
	owner.UID = types.UID("uid-of-" + kind)
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: strings.ToLower(kind), OwnerReferences: []metav1.OwnerReference{owner},
	}}
}
