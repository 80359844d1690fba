// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	appsapply "k8s.io/client-go/applyconfigurations/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// fakeSubresourceCases cover the subresources of built-in kinds in the fake client.
func fakeSubresourceCases() []testCase {
	return inArea("fake client", []testCase{
		{name: "updates of ephemeralcontainers and finalize", run: specSubresources,
			why: "updates of the subresources ephemeralcontainers and finalize are stored"},
		{name: "a binding, a read of the status and a patch of a scale", run: additionalSubresourceCalls,
			why: "you can create a pod's binding, Get the status subresource, and patch a scale with a Scale as the body"},
		{name: "writes to a scale without a body", run: fakeScaleWithoutBody},
		{name: "the parent of a scale", run: fakeScaleParent,
			why: "do not change the parent object that you pass"},
		{name: "a stale scale", run: staleScale,
			why: "the resourceVersion of a scale is checked"},
		{name: "a scale with another owner", run: scaleOwnership,
			why: "applying a scale can conflict"},
		{name: "apply with a body updates the parent", run: fakeApplyUpdatesParent},
		{name: "the status of an autoscaler", run: autoscalerStatus,
			why: "all versions of a built-in kind have the status subresource"},
		{name: "a wrong body for the token of an absent account", run: wrongTokenBody},
	})
}

// specSubresources checks whether updates of subresources that change the spec are stored.
func specSubresources(t *testing.T, o *outcome) {
	p := pod("ns", "a")
	ns := &corev1.Namespace{
		ObjectMeta: metav1.ObjectMeta{Name: "ns"},
		Spec:       corev1.NamespaceSpec{Finalizers: []corev1.FinalizerName{"kubernetes"}},
	}
	c := newFake().WithObjects(p, ns).Build()

	p.Spec.EphemeralContainers = make([]corev1.EphemeralContainer, 1)
	must(t, c.SubResource("ephemeralcontainers").Update(t.Context(), p))
	ns.Spec.Finalizers = nil
	must(t, c.SubResource("finalize").Update(t.Context(), ns))

	must(t, c.Get(t.Context(), objectKey("ns", "a"), p))
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(ns), ns))
	o.expect(t, "ephemeral containers", len(p.Spec.EphemeralContainers), perLibrary{upstream: 0, wherry: 1})
	o.expect(t, "finalizers", ns.Spec.Finalizers, perLibrary{upstream: "[kubernetes]", wherry: "[]"})
}

// additionalSubresourceCalls checks three calls that only Wherry's fake client supports.
func additionalSubresourceCalls(t *testing.T, o *outcome) {
	p, rs := pod("ns", "a"), replicaSet("ns", "a")
	c := newFake().WithObjects(p, rs).Build()

	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Target: corev1.ObjectReference{Name: "node"}}
	err := c.SubResource("binding").Create(t.Context(), p, binding)
	o.expect(t, "binding", err, perLibrary{upstream: "error", wherry: "ok"})

	err = c.SubResource("status").Get(t.Context(), p, &corev1.Pod{})
	o.expect(t, "status", err, perLibrary{upstream: "error", wherry: "ok"})

	withScale := client.WithSubResourceBody(&autoscalingv1.Scale{})
	err = c.SubResource("scale").Patch(t.Context(), rs, mergePatch(`{"spec":{"replicas":7}}`), withScale)
	o.expect(t, "scale", err, perLibrary{upstream: "NotFound", wherry: "ok"})
	var got appsv1.ReplicaSet
	must(t, c.Get(t.Context(), objectKey("ns", "a"), &got))
	o.expect(t, "scaled", hasReplicas(&got, 7), perLibrary{upstream: false, wherry: true})
}

// fakeScaleWithoutBody checks that an update needs a Scale, and a patch does not.
func fakeScaleWithoutBody(t *testing.T, o *outcome) {
	rs := replicaSet("ns", "a")
	c := newFake().WithObjects(rs).Build()
	o.expect(t, "update", c.SubResource("scale").Update(t.Context(), rs), "BadRequest")

	patch := client.RawPatch(types.StrategicMergePatchType, []byte(`{"spec":{"replicas":7}}`))
	o.expect(t, "strategic patch", c.SubResource("scale").Patch(t.Context(), rs, patch), "ok")
	o.expect(t, "stored", storedJSON(t, c, &appsv1.ReplicaSet{}), containing{`"replicas":7`})
}

// fakeScaleParent checks whether an update of the scale modifies the caller's ReplicaSet.
func fakeScaleParent(t *testing.T, o *outcome) {
	rs := replicaSet("ns", "a")
	c := newFake().WithObjects(rs).Build()
	scale := &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: 7}}

	err := c.SubResource("scale").Update(t.Context(), rs, client.WithSubResourceBody(scale))

	o.expect(t, "update", err, "ok")
	o.expect(t, "parent has the replicas", hasReplicas(rs, 7), perLibrary{upstream: true, wherry: false})
}

// staleScale checks whether a Scale with the wrong resourceVersion is rejected.
func staleScale(t *testing.T, o *outcome) {
	c, rs := fakeWithReplicaSet(t)
	stale := &autoscalingv1.Scale{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "7"}}

	err := c.SubResource("scale").Update(t.Context(), rs, client.WithSubResourceBody(stale))
	o.expect(t, "update", err, perLibrary{upstream: "ok", wherry: "Conflict"})
}

// scaleOwnership checks whether applying a scale respects the field owner of spec.replicas.
func scaleOwnership(t *testing.T, o *outcome) {
	c, _ := fakeWithReplicaSet(t)
	oneReplica := appsapply.ReplicaSet("b", "ns").WithSpec(appsapply.ReplicaSetSpec().WithReplicas(1))
	o.expect(t, "first", c.Apply(t.Context(), oneReplica, client.FieldOwner("other")), "ok")

	body := &client.SubResourceApplyOptions{SubResourceBody: scaleTo(9)}
	err := c.SubResource("scale").Apply(t.Context(), appsapply.ReplicaSet("b", "ns"), body, client.FieldOwner("me"))
	o.expect(t, "second", err, perLibrary{upstream: "ok", wherry: "Conflict"})
}

// fakeApplyUpdatesParent checks that the parent receives the applied scale and status, as with a
// real client.
func fakeApplyUpdatesParent(t *testing.T, o *outcome) {
	expectApplyUpdatesParent(t, o, newFake().Build(), "ns")
}

// autoscalerStatus checks whether autoscaling/v2 has a status without WithStatusSubresource.
func autoscalerStatus(t *testing.T, o *outcome) {
	hpa := &autoscalingv2.HorizontalPodAutoscaler{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "a"}}
	c := newFake().WithObjects(hpa).Build()

	err := c.Status().Update(t.Context(), hpa)
	o.expect(t, "status update", err, perLibrary{upstream: "NotFound", wherry: "ok"})
}

// wrongTokenBody checks that the body is validated before the account is looked up.
func wrongTokenBody(t *testing.T, o *outcome) {
	c, notATokenRequest := fakeWithReplicaSet(t)

	err := c.SubResource("token").Create(t.Context(), &corev1.ServiceAccount{}, notATokenRequest)
	o.expect(t, "create", err, "BadRequest")
}

func hasReplicas(rs *appsv1.ReplicaSet, want int32) bool {
	return rs.Spec.Replicas != nil && *rs.Spec.Replicas == want
}
