// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	appsapply "k8s.io/client-go/applyconfigurations/apps/v1"
	scaleapply "k8s.io/client-go/applyconfigurations/autoscaling/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".
//
// tracker.expectCall checks the effect of a call on the server. It also records every field of the
// stored object and of the caller's, which must match outcomes.json.

// clientSubresourceCases cover subresources whose response has another kind than the parent object,
// and where the client puts that response.
func clientSubresourceCases() []testCase {
	return inArea("client", []testCase{
		{name: "scale: patch without a body", run: patchScaleWithoutBody},
		{name: "scale: patch twice (typed)", run: patchTypedScaleTwice,
			why: "a typed object stays as it is if the response of its subresource has another kind or is a Status"},
		{name: "scale: patch twice (unstructured)", run: patchUnstructuredScaleTwice},
		{name: "scale: patch twice (metadata)", run: patchMetadataScaleTwice},
		{name: "scale: a typed body", run: typedScaleBody},
		{name: "scale: an unstructured body without a kind", run: unstructuredScaleBody},
		{name: "the body of an eviction", run: evictionBody,
			why: "a typed object stays as it is if the response of its subresource has another kind or is a Status"},
		{name: "a subresource without a name", run: emptySubresourceName},
		{name: "apply with a body updates the parent", run: applyUpdatesParent},
		{name: "apply of a scale: parent and body", run: applyScaleResponse,
			why: "the body gets the response, and the parent keeps its kind"},
	})
}

const (
	twoReplicas   = `{"spec":{"replicas":2}}`
	threeReplicas = `{"spec":{"replicas":3}}`
)

// createDeployment creates a Deployment with no replicas, and returns a client for its scale.
func createDeployment(t *testing.T, o *outcome) (*appsv1.Deployment, client.SubResourceClient, *objectTracker) {
	rs := replicaSet(namespace(t), "a")
	deployment := &appsv1.Deployment{
		ObjectMeta: rs.ObjectMeta,
		Spec:       appsv1.DeploymentSpec{Replicas: rs.Spec.Replicas, Selector: rs.Spec.Selector, Template: rs.Spec.Template},
	}
	c, tracker := createAndTrack(t, o, deployment)
	return deployment, c.SubResource("scale"), tracker
}

// patchScaleWithoutBody checks that a patch needs no Scale object. It passes copies, because only
// the effect on the server is compared here.
func patchScaleWithoutBody(t *testing.T, o *outcome) {
	deployment, scale, tracker := createDeployment(t, o)

	err := scale.Patch(t.Context(), deployment.DeepCopy(), mergePatch(twoReplicas))
	tracker.expectCall("patch", deployment, err, storedChanged)

	parent := deployment.DeepCopy()
	err = scale.Patch(t.Context(), parent, mergePatch(threeReplicas), client.WithSubResourceBody(parent))
	tracker.expectCall("the parent as the body", deployment, err, storedChanged)
}

// patchTypedScaleTwice checks whether a typed parent can be used again after a patch.
// controller-runtime clears it, including its name.
func patchTypedScaleTwice(t *testing.T, o *outcome) {
	deployment, scale, tracker := createDeployment(t, o)
	wantSecond := failsInClient
	if onWherry() {
		wantSecond = storedChanged
	}
	patchScaleTwice(tracker, scale, deployment, wantSecond)
}

// patchUnstructuredScaleTwice checks that an unstructured parent can be used again.
func patchUnstructuredScaleTwice(t *testing.T, o *outcome) {
	deployment, scale, tracker := createDeployment(t, o)
	parent := unstructuredStub(deployment.Namespace, "apps/v1", "Deployment")
	patchScaleTwice(tracker, scale, parent, storedChanged)
}

// patchMetadataScaleTwice checks that a metadata-only parent can be used again.
func patchMetadataScaleTwice(t *testing.T, o *outcome) {
	deployment, scale, tracker := createDeployment(t, o)
	parent := &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"},
		ObjectMeta: deployment.ObjectMeta,
	}
	patchScaleTwice(tracker, scale, parent, storedChanged)
}

func patchScaleTwice(tracker *objectTracker, scale client.SubResourceClient, parent client.Object, wantSecond callResult) {
	ctx := tracker.t.Context()
	tracker.expectCall("patch", parent, scale.Patch(ctx, parent, mergePatch(twoReplicas)), storedChanged)
	tracker.expectCall("second call", parent, scale.Patch(ctx, parent, mergePatch(threeReplicas)), wantSecond)
}

// typedScaleBody checks that the body receives each response, and the parent stays as it was.
func typedScaleBody(t *testing.T, o *outcome) {
	deployment, scale, tracker := createDeployment(t, o)
	body := &autoscalingv1.Scale{}
	tracker.expectCall("get", body, scale.Get(t.Context(), deployment, body), storedUnchanged)

	body.Spec.Replicas = 1
	err := scale.Update(t.Context(), deployment, client.WithSubResourceBody(body))
	tracker.expectCall("update", body, err, storedChanged)

	err = scale.Patch(t.Context(), deployment, mergePatch(twoReplicas), client.WithSubResourceBody(body))
	tracker.expectCall("patch", body, err, storedChanged)
	tracker.expectCall("parent", deployment, nil, storedUnchanged) // only records the parent
}

// unstructuredScaleBody checks that a body needs no kind, and becomes a Scale with the response.
func unstructuredScaleBody(t *testing.T, o *outcome) {
	deployment, scale, tracker := createDeployment(t, o)
	parent := unstructuredStub(deployment.Namespace, "apps/v1", "Deployment")
	body := &unstructured.Unstructured{}
	tracker.expectCall("get", body, scale.Get(t.Context(), parent, body), storedUnchanged)

	body = &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"replicas": int64(1)}}}
	err := scale.Update(t.Context(), parent, client.WithSubResourceBody(body))
	tracker.expectCall("update", body, err, storedChanged)

	body = &unstructured.Unstructured{}
	err = scale.Patch(t.Context(), parent, mergePatch(twoReplicas), client.WithSubResourceBody(body))
	tracker.expectCall("patch", body, err, storedChanged)
}

// evictionBody checks whether the body is cleared when the server responds with a Status.
func evictionBody(t *testing.T, o *outcome) {
	evicted := pod(namespace(t), "a")
	c, _ := createAndTrack(t, o, evicted)
	body := &policyv1.Eviction{DeleteOptions: &metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}}

	o.expect(t, "error", c.SubResource("eviction").Create(t.Context(), evicted, body), "ok")
	o.expect(t, "body", diffFields(nil, fieldsOf(t, body)), perLibrary{
		upstream: "{metadata{}}",
		wherry:   "{deleteOptions{gracePeriodSeconds=0} metadata{}}",
	})
}

// emptySubresourceName checks that the empty name addresses the object itself.
func emptySubresourceName(t *testing.T, o *outcome) {
	obj := widget(namespace(t), "a")
	c, tracker := createAndTrack(t, o, obj)

	err := c.SubResource("").Patch(t.Context(), obj, mergePatch(labelJSON))
	tracker.expectCall("patch", obj, err, storedChanged)
}

// applyUpdatesParent checks that the parent's apply configuration receives the response.
func applyUpdatesParent(t *testing.T, o *outcome) {
	expectApplyUpdatesParent(t, o, newClient(t), namespace(t))
}

func expectApplyUpdatesParent(t *testing.T, o *outcome, c client.Client, ns string) {
	parent := applyToNewReplicaSet(t, c, ns, "scale", scaleTo(3))
	if parent.ResourceVersion == nil || parent.Spec == nil {
		t.Fatalf("got the parent %s, want a resourceVersion and a spec", toJSON(t, parent))
	}
	o.expect(t, "has the scale", *parent.Spec.Replicas == 3, true)

	body := appsapply.ReplicaSet("status", ns).WithStatus(appsapply.ReplicaSetStatus().WithReplicas(2))
	parent = applyToNewReplicaSet(t, c, ns, "status", body)
	if parent.ResourceVersion == nil || parent.Status == nil {
		t.Fatalf("got the parent %s, want a resourceVersion and a status", toJSON(t, parent))
	}
	o.expect(t, "has the status", *parent.Status.Replicas == 2, true)
}

// applyScaleResponse checks whether the response overwrites the parent's kind, and reaches the
// body.
func applyScaleResponse(t *testing.T, o *outcome) {
	body := scaleTo(3)

	parent := applyToNewReplicaSet(t, newClient(t), namespace(t), "scale", body)

	o.expect(t, "parent", *parent.Kind, perLibrary{upstream: "Scale", wherry: "ReplicaSet"})
	o.expect(t, "body is filled", body.Status != nil, perLibrary{upstream: false, wherry: true})
}

// applyToNewReplicaSet creates a ReplicaSet that is named after the subresource, and applies body
// to that subresource. It returns the parent as the call has left it.
func applyToNewReplicaSet(
	t *testing.T, c client.Client, ns, subresource string, body runtime.ApplyConfiguration,
) *appsapply.ReplicaSetApplyConfiguration {
	must(t, c.Create(t.Context(), replicaSet(ns, subresource)))
	parent := appsapply.ReplicaSet(subresource, ns)
	withBody := &client.SubResourceApplyOptions{SubResourceBody: body}
	must(t, c.SubResource(subresource).Apply(t.Context(), parent, withBody, client.FieldOwner("me"), client.ForceOwnership))
	return parent
}

func scaleTo(replicas int32) *scaleapply.ScaleApplyConfiguration {
	return scaleapply.Scale().WithSpec(scaleapply.ScaleSpec().WithReplicas(replicas))
}
