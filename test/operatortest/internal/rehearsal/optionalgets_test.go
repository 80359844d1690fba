// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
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
	expect.Equal(t, "missing permissions after the conflict", len(rehearsal.permissions.Missing()), 0)

	harness.Must(t, asOperator.Get(ctx, client.ObjectKeyFromObject(stale), &corev1.Service{}))
	expect.Equal(t, "missing permissions after a plain get", len(rehearsal.permissions.Missing()), 1)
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

// Package keep creates a StatefulSet even if it may not get the owner. Only that get is excused.
func TestGetOfAStatefulSetsOwnerIsNotMissing(t *testing.T) {
	ctx := t.Context()
	rendered := replaceOnce(t, renderExample(t), "  - deployments\n", "  - deployments\n  - statefulsets\n")
	rehearsal := startExample(t, rendered)
	defer func() { _ = rehearsal.Stop() }() // it reports the last gets
	owner := unreconciledOwner(t, rehearsal)
	asOperator := newOperatorClient(t, rehearsal)

	harness.Must(t, applyStatefulSet(t, asOperator, owner))
	rehearsal.flushAuditLog()
	expect.Equal(t, "missing permissions after the creation", len(rehearsal.permissions.Missing()), 0)

	harness.Must(t, client.IgnoreNotFound(asOperator.Get(ctx, client.ObjectKeyFromObject(owner), &corev1.LimitRange{})))
	expect.Equal(t, "missing permissions after a get of another kind", len(rehearsal.permissions.Missing()), 1)

	elsewhere := client.ObjectKey{Namespace: "other", Name: owner.GetName()}
	harness.Must(t, client.IgnoreNotFound(asOperator.Get(ctx, elsewhere, &corev1.ConfigMap{})))
	expect.Equal(t, "missing permissions after a get in another namespace", len(rehearsal.permissions.Missing()), 2)
}

// The get is also excused if admission control then rejects the StatefulSet.
func TestGetBeforeAForbiddenStatefulSetIsNotMissing(t *testing.T) {
	rendered := replaceOnce(t, renderExample(t), "  - deployments\n", "  - deployments\n  - statefulsets\n")
	rehearsal := startExample(t, rendered)
	defer func() { expect.ErrorIs(t, "Stop", rehearsal.Stop(), nil) }()
	owner := unreconciledOwner(t, rehearsal)
	forbidStatefulSets(t, rehearsal)

	err := applyStatefulSet(t, newOperatorClient(t, rehearsal), owner)

	expect.Contains(t, "error of Apply", fmt.Sprint(err), "quota")
	rehearsal.flushAuditLog()
	expect.Equal(t, "missing permissions", len(rehearsal.permissions.Missing()), 0)
}

// A StatefulSet must not excuse a get of the owner that the reconciler itself has sent.
func TestReconcilersOwnGetOfTheOwnerIsMissing(t *testing.T) {
	for name, rules := range map[string][]keep.Rule{"without Replace": nil, "with Replace": {keep.Replace}} {
		t.Run(name, func(t *testing.T) {
			rehearsal := startExample(t, replaceOnce(t, renderExample(t), "  - deployments\n", "  - deployments\n  - statefulsets\n"))
			owner := unreconciledOwner(t, rehearsal)
			asOperator := newOperatorClient(t, rehearsal)

			getErr := asOperator.Get(t.Context(), client.ObjectKeyFromObject(owner), owner)
			applyErr := applyStatefulSetWith(t, asOperator, owner, rules...)
			stopErr := rehearsal.Stop()

			harness.Must(t, getErr, applyErr)
			expect.Contains(t, "error of Stop", fmt.Sprint(stopErr), "resources=configmaps,verbs=get")
		})
	}
}

// Package keep prunes data whichever verbs the role has for the owner, so its read of the owner
// must not fail a test. The reconciler's own list by name still does.
func TestReadOfTheOwnerBeforePruningIsNotMissing(t *testing.T) {
	tests := map[string]struct {
		verbs            string
		wantAfterOwnList int
	}{
		"only get":            {verbs: "get", wantAfterOwnList: 1},
		"only list and watch": {verbs: "list, watch"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			const deploymentRule = "- apiGroups:\n  - apps\n"
			rules := "- {apiGroups: [apps], resources: [statefulsets], verbs: [" + test.verbs + "]}\n" +
				"- {apiGroups: [''], resources: [secrets], verbs: [list, delete]}\n"
			rehearsal := startExample(t, replaceOnce(t, renderExample(t), deploymentRule, rules+deploymentRule))
			defer func() { _ = rehearsal.Stop() }() // it reports the last list
			harness.Must(t, rehearsal.StopOperator())
			owner := newStatefulSet(t)
			harness.Must(t, rehearsal.admin.Create(ctx, owner))
			child := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "child"}}
			set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{&corev1.SecretList{}}}
			harness.Must(t, set.Apply(ctx, rehearsal.admin, owner, child))
			asOperator := newOperatorClient(t, rehearsal)

			harness.Must(t, set.Apply(ctx, asOperator, owner))
			getErr := rehearsal.admin.Get(ctx, client.ObjectKeyFromObject(child), child)
			expect.Equal(t, "the child is gone", apierrors.IsNotFound(getErr), true)
			expect.Equal(t, "missing permissions after the pruning", len(rehearsal.permissions.Missing()), 0)

			owners := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "apps/v1", "kind": "StatefulSetList"}}
			harness.Must(t, asOperator.List(ctx, owners, client.InNamespace("default"), client.MatchingFields{"metadata.name": "db"}))
			expect.Equal(t, "missing permissions after a plain list", len(rehearsal.permissions.Missing()), test.wantAfterOwnList)
		})
	}
}

// forbidStatefulSets creates a quota of zero, and waits until the server enforces it.
func forbidStatefulSets(t *testing.T, rehearsal *Rehearsal) {
	none := corev1.ResourceList{"count/statefulsets.apps": resource.MustParse("0")}
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "none"},
		Spec:       corev1.ResourceQuotaSpec{Hard: none},
	}
	harness.Must(t, rehearsal.admin.Create(t.Context(), quota))
	patch := client.MergeFrom(quota.DeepCopy())
	quota.Status = corev1.ResourceQuotaStatus{Hard: none, Used: none}
	harness.Must(t, rehearsal.admin.Status().Patch(t.Context(), quota, patch))

	harness.Must(t, rehearsal.Wait(t.Context(), func(ctx context.Context) error {
		if err := rehearsal.admin.Create(ctx, newStatefulSet(t), client.DryRunAll); !apierrors.IsForbidden(err) {
			return errors.Join(errors.New("the quota is not enforced"), err)
		}
		return nil
	}))
}

func newStatefulSet(t *testing.T) *unstructured.Unstructured {
	statefulSet := &unstructured.Unstructured{}
	harness.Must(t, yaml.Unmarshal([]byte(statefulSetThatOwnsPVCs), statefulSet))
	return statefulSet
}

func applyStatefulSet(t *testing.T, c client.Client, owner client.Object) error {
	return applyStatefulSetWith(t, c, owner, keep.Replace)
}

func applyStatefulSetWith(t *testing.T, c client.Client, owner client.Object, rules ...keep.Rule) error {
	child, kind := newStatefulSet(t), &unstructured.UnstructuredList{}
	kind.SetGroupVersionKind(child.GroupVersionKind().GroupVersion().WithKind("StatefulSetList"))
	set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{kind}}
	return set.Apply(t.Context(), c, owner, keep.With(child, rules...))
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

// After a rejected update, keep tries a dry run of a creation, which resourceNames cannot allow. Only
// the rule Replace needs its result.
func TestDryRunAfterARejectedUpdate(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	const deploymentRule = "- apiGroups:\n  - apps\n"
	const rules = "- {apiGroups: [''], resources: [secrets], verbs: [list]}\n" +
		"- {apiGroups: [''], resources: [secrets], resourceNames: [child], verbs: ['*']}\n" +
		"- {apiGroups: [''], resources: [configmaps], verbs: [get]}\n"
	rehearsal := startExample(t, replaceOnce(t, renderExample(t), deploymentRule, rules+deploymentRule))
	defer func() { _ = rehearsal.Stop() }() // it reports the last dry run
	owner := unreconciledOwner(t, rehearsal)
	asOperator := newOperatorClient(t, rehearsal)
	set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{&corev1.SecretList{}}}
	secretOfType := func(name corev1.SecretType) *corev1.Secret {
		return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "child"}, Type: name}
	}
	harness.Must(t, set.Apply(ctx, asOperator, owner, secretOfType("first")))

	err := set.Apply(ctx, asOperator, owner, secretOfType("second"))
	rehearsal.flushAuditLog()
	wantErrorWith(t, err, "immutable")
	expect.Equal(t, "advice after the rejection", rehearsal.Missing().String(), "")

	harness.Must(t, set.Apply(ctx, asOperator, owner, keep.With(secretOfType("second"), keep.Replace)))
	rehearsal.flushAuditLog()
	expect.Contains(t, "advice after a replacement", rehearsal.Missing().String(), "resources=secrets,verbs=create")
}
