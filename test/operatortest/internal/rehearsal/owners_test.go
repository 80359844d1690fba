// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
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

// TestOwnersWithoutPermissionAreAWarning takes the /finalizers rule from the example, and sets more owner references in its name.
func TestOwnersWithoutPermissionAreAWarning(t *testing.T) {
	t.Parallel()
	m, err := parse([]byte(strings.Replace(renderExample(t), "websites/finalizers", "others/finalizers", 1) + childWriter))
	must(t, err)
	ctx := t.Context()
	r, err := start(ctx, Options{Dir: example, Log: t.Output()}, m)
	must(t, err)
	defer func() {
		const want = `The operator's role is missing permissions. Add these markers to your controllers, and run make test again:
	// +kubebuilder:rbac:groups="",resources=nodes/finalizers,verbs=update
	// +kubebuilder:rbac:groups=batch,resources=jobs/finalizers,verbs=update
	// +kubebuilder:rbac:groups=networking.k8s.io,resources=ingresses/finalizers,verbs=update

config/rbac/role.yaml has these permissions, but the manifests do not grant them to the operator.
Check the roles and bindings that make render prints:
	websites/finalizers.web.example.com in the namespace default: update`
		err := r.Stop()
		if got := r.OwnerWarning().String(); err != nil || got != want {
			t.Errorf("got the error %v and the warning\n%s\nwant no error and\n%s", err, got, want)
		}
	}()
	own, err := clientcmd.BuildConfigFromFlags("", filepath.Join(r.tempDir, "kubeconfig"))
	must(t, err)
	operator, other := clientOf(t, own), client.WithFieldOwner(clientOf(t, r.Config), "other")

	must(t, operator.Create(ctx, childOf("networking.k8s.io/v1", "Ingress", true)))
	must(t, operator.Create(ctx, childOf("v1", "Node", true), client.FieldOwner("named")))
	must(t, operator.Create(ctx, childOf("v1", "Secret", true)))           // permitted
	must(t, operator.Create(ctx, childOf("v1", "Pod", false)))             // does not block
	must(t, operator.Create(ctx, childOf("a.io/v1", "Uninstalled", true))) // other clusters accept it

	// An owner of an unknown kind and a finalizer keep the garbage collector from removing these two before they are patched.
	adopted, labelled := childOf("a.io/v1", "Adopted", false), childOf("apps/v1", "ReplicaSet", true)
	labelled.Finalizers = []string{"a.io/keep"}
	must(t, other.Create(ctx, adopted))
	must(t, other.Create(ctx, labelled))
	const adopt = `[{"op": "add", "path": "/metadata/ownerReferences/-",
		"value": {"apiVersion": "batch/v1", "kind": "Job", "name": "a", "uid": "uid-of-Job", "blockOwnerDeletion": true}}]`
	must(t, operator.Patch(ctx, adopted, client.RawPatch(types.JSONPatchType, []byte(adopt))))
	must(t, operator.Patch(ctx, labelled, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"a": "b"}}}`))))

	must(t, other.Create(ctx, website("a")))
	key := client.ObjectKey{Namespace: "default", Name: "a"}
	must(t, r.Wait(ctx, func(ctx context.Context) error { return other.Get(ctx, key, &appsv1.Deployment{}) }))
}

// childOf returns a ConfigMap with one owner, which does not exist.
func childOf(apiVersion, kind string, blocks bool) *corev1.ConfigMap {
	owner := metav1.OwnerReference{APIVersion: apiVersion, Kind: kind, Name: "a", BlockOwnerDeletion: &blocks}
	owner.UID = types.UID("uid-of-" + kind)
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: strings.ToLower(kind), OwnerReferences: []metav1.OwnerReference{owner},
	}}
}

func website(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1alpha1", "kind": "Website", "spec": map[string]any{},
		"metadata": map[string]any{"namespace": "default", "name": name},
	}}
}

func renderExample(t *testing.T) string {
	rendered, err := output(t.Context(), example, "make", "--silent", "--no-print-directory", "render")
	must(t, err)
	return string(rendered)
}
