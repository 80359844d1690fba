// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Package keep resolves a conflict without the verb get, so its attempt to use that verb must not
// fail a test. Any further get still does.
func TestGetAfterAConflictOfKeepIsNotMissing(t *testing.T) {
	ctx := t.Context()
	const serviceRule = "  - services\n  verbs:\n  - create\n  - delete\n"
	rehearsal := startExample(t, replaceOnce(t, renderExample(t), serviceRule+"  - get\n", serviceRule))
	defer func() { _ = rehearsal.Stop() }() // it reports the last get
	owner := unreconciledOwner(t, rehearsal)
	set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{&corev1.ServiceList{}}}
	stale := serviceWithPort(80)
	harness.Must(t, set.Apply(ctx, rehearsal.admin, owner, stale))
	harness.Must(t, set.Apply(ctx, rehearsal.admin, owner, serviceWithPort(81)))
	asOperator := newOperatorClient(t, rehearsal)

	harness.Must(t, set.Apply(ctx, &staleOnce{Client: asOperator, stale: stale}, owner, serviceWithPort(82)))
	rehearsal.flushAuditLog()
	expect.Equal(t, "missing permissions after the conflict", len(rehearsal.authorizer.noted()), 0)

	harness.Must(t, asOperator.Get(ctx, client.ObjectKeyFromObject(stale), &corev1.Service{}))
	expect.Equal(t, "missing permissions after a plain get", len(rehearsal.authorizer.noted()), 1)
}

const statefulSetThatOwnsPVCs = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: default, name: db}
spec:
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db}]}`

// Package keep creates a StatefulSet even if it may not get the owner.
func TestGetOfAStatefulSetsOwnerIsNotMissing(t *testing.T) {
	rendered := replaceOnce(t, renderExample(t), "  - deployments\n", "  - deployments\n  - statefulsets\n")
	rehearsal := startExample(t, rendered)
	defer func() { expect.ErrorIs(t, "Stop", rehearsal.Stop(), nil) }()
	owner := unreconciledOwner(t, rehearsal)
	child, kind := &unstructured.Unstructured{}, &unstructured.UnstructuredList{}
	harness.Must(t, yaml.Unmarshal([]byte(statefulSetThatOwnsPVCs), child))
	kind.SetGroupVersionKind(child.GroupVersionKind().GroupVersion().WithKind("StatefulSetList"))
	set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{kind}}

	err := set.Apply(t.Context(), newOperatorClient(t, rehearsal), owner, keep.With(child, keep.Replace))

	harness.Must(t, err)
	rehearsal.flushAuditLog()
	expect.Equal(t, "missing permissions", len(rehearsal.authorizer.noted()), 0)
}

// unreconciledOwner stops the operator, whose cache could send get requests too. It then creates a
// ConfigMap, which needs none of the operator's webhooks.
func unreconciledOwner(t *testing.T, rehearsal *Rehearsal) client.Object {
	harness.Must(t, rehearsal.StopOperator())
	owner := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "owner"}}
	harness.Must(t, rehearsal.admin.Create(t.Context(), owner))
	return owner
}

func serviceWithPort(port int32) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "child"},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: port}}},
	}
}

// staleOnce answers its first Get with an outdated Service, as a cache can.
type staleOnce struct {
	client.Client
	stale *corev1.Service
}

func (c *staleOnce) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if c.stale == nil {
		return c.Client.Get(ctx, key, obj, opts...)
	}
	c.stale.DeepCopyInto(obj.(*corev1.Service))
	c.stale = nil
	return nil
}
