// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"testing"
	"testing/synctest"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	appsv1ac "k8s.io/client-go/applyconfigurations/apps/v1"
	autoscalingv1ac "k8s.io/client-go/applyconfigurations/autoscaling/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, manifest builds the object a/x from YAML. An object that is given to the builder
// has the resourceVersion 999, and so 1000 after one write.

// A Scale has the identity and the replica counts of its object, and the selector as a string.
func TestScaleOfEachKind(t *testing.T) {
	const metadata = `metadata: {uid: own, generation: 7, creationTimestamp: "1990-01-01T00:00:00Z"}`
	tests := []struct{ kind, selector, wantSelector string }{
		{kind: "v1 ReplicationController", selector: "selector: {a: b, c: d}", wantSelector: "a=b,c=d"},
		{kind: "apps/v1 Deployment", selector: "selector: {matchLabels: {a: b}}", wantSelector: "a=b"},
		{
			kind:         "apps/v1 StatefulSet",
			selector:     "selector: {matchExpressions: [{key: a, operator: In, values: [b, c]}]}",
			wantSelector: "a in (b,c)",
		},
		{kind: "apps/v1 ReplicaSet"},
		{kind: "extensions/v1beta1 Deployment"},
		{kind: "extensions/v1beta1 ReplicaSet"},
	}
	withAndWithoutGoTypes(t, func(t *testing.T, s *runtime.Scheme) {
		for _, test := range tests {
			obj := manifest(test.kind, metadata+", status: {replicas: 2}, spec: {replicas: 3, "+test.selector+"}")
			c := NewClientBuilder().WithScheme(s).WithObjects(obj).Build()
			got := &autoscalingv1.Scale{Status: autoscalingv1.ScaleStatus{Selector: "must be overwritten"}}

			must(t, c.SubResource("scale").Get(t.Context(), obj, got))

			expectSameJSON(t, "Scale of "+test.kind, got, &autoscalingv1.Scale{
				ObjectMeta: metav1.ObjectMeta{
					Namespace: "a", Name: "x", UID: "own", ResourceVersion: "999",
					CreationTimestamp: obj.GetCreationTimestamp(),
				},
				Spec:   autoscalingv1.ScaleSpec{Replicas: 3},
				Status: autoscalingv1.ScaleStatus{Replicas: 2, Selector: test.wantSelector},
			})
		}
	})
}

func TestPatchOfAScaleWithoutABodyReturnsTheObject(t *testing.T) {
	patches := map[types.PatchType]string{
		types.MergePatchType:          `{"spec":{"replicas":5}}`,
		types.StrategicMergePatchType: `{"spec":{"replicas":5}}`,
		types.JSONPatchType:           `[{"op":"replace","path":"/spec/replicas","value":5}]`,
	}
	for patchType, data := range patches {
		obj := manifest(deploymentKind, "spec: {replicas: 3, paused: true}")
		c := NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(obj).Build()

		must(t, c.SubResource("scale").Patch(t.Context(), obj, client.RawPatch(patchType, []byte(data))))

		want := manifest(deploymentKind, `metadata: {resourceVersion: "1000"}, spec: {replicas: 5, paused: true}`)
		expectSameJSON(t, "response to "+string(patchType), obj, want)
	}
}

// The response replaces the content of both apply configurations, including the stale finalizers.
func TestApplyOfASubresourceFillsObjectAndBody(t *testing.T) {
	ctx, c := t.Context(), builderWithWorkloads().Build()
	withBody := func(body runtime.ApplyConfiguration) client.SubResourceApplyOption {
		return &client.SubResourceApplyOptions{SubResourceBody: body}
	}
	deployment := appsv1ac.Deployment("x", "a").WithFinalizers("stale")
	scale := autoscalingv1ac.Scale().WithFinalizers("stale").WithSpec(autoscalingv1ac.ScaleSpec().WithReplicas(4))

	must(t, c.SubResource("scale").Apply(ctx, deployment, withBody(scale), ownerMe))
	const wantMetadata = `{"name":"x","namespace":"a","resourceVersion":"1000"}`
	expectJSON(t, "metadata of the Scale", scale.ObjectMetaApplyConfiguration, wantMetadata)
	expectJSON(t, "replicas of the Scale", scale.Spec.Replicas, "4")
	expectJSON(t, "metadata of the Deployment", deployment.ObjectMetaApplyConfiguration, wantMetadata)
	expectJSON(t, "replicas of the Deployment", deployment.Spec.Replicas, "4")

	statusBody := appsv1ac.Deployment("x", "a").WithStatus(appsv1ac.DeploymentStatus().WithReplicas(2))
	must(t, c.Status().Apply(ctx, deployment, withBody(statusBody), ownerMe))
	expectJSON(t, "status of the Deployment", deployment.Status, `{"replicas":2}`)
	expectSameJSON(t, "body of the status Apply", statusBody, deployment)

	must(t, c.SubResource("scale").Apply(ctx, deployment, withBody(autoscalingv1ac.Scale()), ownerYou))
	expectJSON(t, "replicas after an empty Scale", deployment.Spec.Replicas, "4")
}

// The body changes the spec, the status and the labels. Each subresource stores only its own part.
func TestSubresourcesWriteOnlyTheirPart(t *testing.T) {
	const onlySpec, onlyStatus = "spec: new, status: old", "spec: old, status: new"
	tests := []struct{ subresource, kind, want string }{
		{subresource: "resize", kind: podKind, want: onlySpec},
		{subresource: "ephemeralcontainers", kind: podKind, want: onlySpec},
		{subresource: "status", kind: podKind, want: onlyStatus},
		{subresource: "finalize", kind: "v1 Namespace", want: onlySpec},
		{subresource: "approval", kind: "certificates.k8s.io/v1 CertificateSigningRequest", want: onlyStatus},
	}
	for _, test := range tests {
		for _, verb := range []string{"Update", "Patch"} {
			t.Run(verb+" "+test.subresource, func(t *testing.T) {
				obj := manifest(test.kind, "spec: old, status: old") // Without Go types, any values will do.
				body := manifest(test.kind, "spec: new, status: new, metadata: {labels: {a: b}}")
				c := NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(obj).Build()
				sub := c.SubResource(test.subresource)

				if verb == "Update" {
					must(t, sub.Update(t.Context(), obj, client.WithSubResourceBody(body)))
				} else {
					must(t, sub.Patch(t.Context(), obj, client.Merge, client.WithSubResourceBody(body)))
				}

				must(t, sub.Get(t.Context(), emptyManifest(test.kind), obj))
				expectSameJSON(t, "response in the body", body, obj)

				want := manifest(test.kind, `metadata: {resourceVersion: "1000"}, `+test.want)
				obj.SetNamespace(want.GetNamespace()) // Cluster-scoped kinds have lost it.
				expectSameJSON(t, "stored object", obj, want)
			})
		}
	}
}

// expectRejection checks the reason of an error, and that its message contains wantText.
func expectRejection(t *testing.T, what string, err error, wantReason metav1.StatusReason, wantText string) {
	t.Helper()
	if err == nil {
		t.Errorf("%s: got no error, want one with %q", what, wantText)
		return
	}
	expect.Equal(t, what+": reason", apierrors.ReasonForError(err), wantReason)
	expect.Contains(t, what, err.Error(), wantText)
}

// An invalid request for the scale subresource fails, and changes no object.
func TestInvalidRequestsForAScale(t *testing.T) {
	deployment, custom := emptyManifest(deploymentKind), emptyManifest(customKind)
	badSelector := manifest("apps/v1 ReplicaSet", "spec: {selector: {matchExpressions: [{key: a, operator: Odd}]}}")
	c := builderWithWorkloads().WithObjects(custom, badSelector).WithServerBehaviour(Identity).Build()
	ctx, scale := t.Context(), c.SubResource("scale")
	scaleBody := func(content string) client.SubResourceUpdateOption {
		return client.WithSubResourceBody(manifest("autoscaling/v1 Scale", content))
	}
	before := storedWorkloads(t, c)

	// The request is malformed.
	err := scale.Update(ctx, deployment)
	expectRejection(t, "no body", err, metav1.StatusReasonBadRequest, "WithSubResourceBody")
	err = scale.Update(ctx, deployment, client.WithSubResourceBody(&corev1.Pod{}))
	expectRejection(t, "Pod as the body", err, metav1.StatusReasonBadRequest, "Pod")
	err = scale.Patch(ctx, deployment, mergePatch(`{`))
	expectRejection(t, "invalid JSON", err, metav1.StatusReasonBadRequest, "invalid JSON")
	err = scale.Update(ctx, custom, scaleBody(""))
	expectRejection(t, "kind without a scale", err, metav1.StatusReasonNotFound, `no subresource "scale"`)

	// A precondition fails.
	err = scale.Update(ctx, deployment, scaleBody("metadata: {uid: other}"))
	expectRejection(t, "another UID", err, metav1.StatusReasonConflict, "UID")
	err = scale.Patch(ctx, deployment, mergePatch(`{"metadata":{"resourceVersion":"1"}}`))
	expectRejection(t, "old version", err, metav1.StatusReasonConflict, "modified")

	// The replica count is not a number.
	err = scale.Update(ctx, deployment, scaleBody("spec: {replicas: many}"))
	expectRejection(t, "Update with a string", err, metav1.StatusReasonUnknown, "")
	err = scale.Patch(ctx, deployment, mergePatch(`{"spec":{"replicas":"many"}}`))
	expectRejection(t, "Patch with a string", err, metav1.StatusReasonBadRequest, "replicas")
	err = scale.Apply(ctx, applyConfig(deploymentKind, "spec: {replicas: many}"), ownerMe)
	expectRejection(t, "Apply with a string", err, metav1.StatusReasonUnknown, "replicas")

	// The stored ReplicaSet has a selector with the unknown operator "Odd".
	err = scale.Get(ctx, badSelector, &autoscalingv1.Scale{})
	expectRejection(t, "Get with a bad selector", err, metav1.StatusReasonUnknown, "Odd")
	err = scale.Patch(ctx, badSelector, mergePatch(`{}`))
	expectRejection(t, "Patch with a bad selector", err, metav1.StatusReasonUnknown, "Odd")
	err = scale.Apply(ctx, applyConfig("apps/v1 ReplicaSet", ""), ownerMe)
	expectRejection(t, "Apply with a bad selector", err, metav1.StatusReasonUnknown, "Odd")

	expectSameJSON(t, "objects after all requests", storedWorkloads(t, c), before)
}

// A request that is malformed, or names a subresource that the kind lacks, changes no object.
func TestInvalidRequestsForSubresources(t *testing.T) {
	ctx := t.Context()
	deployment, pod, custom := emptyManifest(deploymentKind), emptyManifest(podKind), emptyManifest(customKind)
	c := builderWithWorkloads().WithObjects(custom).WithServerBehaviour(Identity).Build()
	before := storedWorkloads(t, c)

	// No kind has this subresource.
	unknown := c.SubResource("other")
	err := unknown.Create(ctx, pod, pod)
	expectRejection(t, "Create", err, metav1.StatusReasonUnknown, `Create for the subresource "other"`)
	err = unknown.Update(ctx, deployment)
	expectRejection(t, "Update", err, metav1.StatusReasonNotFound, `no subresource "other"`)
	err = unknown.Get(ctx, custom, custom)
	expectRejection(t, "Get", err, metav1.StatusReasonNotFound, `no subresource "other"`)
	err = unknown.Apply(ctx, applyConfig(customKind, ""), ownerMe)
	expectRejection(t, "Apply", err, metav1.StatusReasonNotFound, `no subresource "other"`)

	// Only other kinds have the subresource.
	err = c.Status().Patch(ctx, custom, client.Merge)
	expectRejection(t, "status of a custom kind", err, metav1.StatusReasonNotFound, "WithStatusSubresource")
	err = c.SubResource("eviction").Create(ctx, deployment, &policyv1.Eviction{})
	expectRejection(t, "eviction of a Deployment", err, metav1.StatusReasonNotFound, `no subresource "eviction"`)

	err = c.SubResource("eviction").Create(ctx, pod, manifest("policy/v1 Eviction", "deleteOptions: 5"))
	expectRejection(t, "malformed eviction", err, metav1.StatusReasonUnknown, "deleteOptions")

	expectSameJSON(t, "objects after all requests", storedWorkloads(t, c), before)
}

// A Pod can be bound once. A typed Pod also gets the condition PodScheduled.
func TestBindingSchedulesAPod(t *testing.T) {
	withAndWithoutGoTypes(t, func(t *testing.T, s *runtime.Scheme) {
		synctest.Test(t, func(t *testing.T) { // The clock stands at 2000-01-01.
			pod, binding := emptyManifest(podKind), manifest("v1 Binding", "target: {name: node}")
			c := NewClientBuilder().WithScheme(s).WithObjects(pod).Build()

			must(t, c.SubResource("binding").Create(t.Context(), pod, binding))
			err := c.SubResource("binding").Create(t.Context(), pod, binding)

			failsWith(t, "second binding", err, metav1.StatusReasonConflict)
			expect.Equal(t, "node", storedJSON(t, c, podKind, "spec.nodeName"), `"node"`)
			if isTyped := s == scheme.Scheme; isTyped {
				expect.Equal(t, "conditions", storedJSON(t, c, podKind, "status.conditions"),
					`[{"lastProbeTime":null,"lastTransitionTime":"2000-01-01T00:00:00Z",`+
						`"status":"True","type":"PodScheduled"}]`)
			}
		})
	})
}

// With StatusReset, Create replaces the caller's status with the one that a server starts with.
func TestStatusResetSetsTheInitialPhase(t *testing.T) {
	c := NewClientBuilder().WithServerBehaviour(StatusReset).Build()
	statusByKind := map[string]string{
		"v1 Pod":                   `{"phase":"Pending"}`,
		"v1 Namespace":             `{"phase":"Active"}`,
		"v1 PersistentVolume":      `{"phase":"Pending"}`,
		"v1 PersistentVolumeClaim": `{"phase":"Pending"}`,
		customKind:                 `{"phase":"FromCaller"}`, // It has no status subresource.
	}
	for kind, want := range statusByKind {
		must(t, c.Create(t.Context(), manifest(kind, "status: {phase: FromCaller}")))

		expect.Equal(t, "status of "+kind, storedJSON(t, c, kind, "status"), want)
	}
}
