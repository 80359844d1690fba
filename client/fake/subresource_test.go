// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"strings"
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
)

func TestScaleOfEachKind(t *testing.T) {
	inBothForms(t, func(t *testing.T, s *runtime.Scheme) {
		for kind, test := range map[string]struct{ spec, want string }{
			"v1 ReplicationController":      {"selector: {a: b, c: d}", "a=b,c=d"},
			"apps/v1 Deployment":            {"selector: {matchLabels: {a: b}}", "a=b"},
			"apps/v1 StatefulSet":           {"selector: {matchExpressions: [{key: a, operator: In, values: [b, c]}]}", "a in (b,c)"},
			"apps/v1 ReplicaSet":            {},
			"extensions/v1beta1 Deployment": {},
			"extensions/v1beta1 ReplicaSet": {},
		} {
			obj := manifest(kind, ownIdentity+", status: {replicas: 2}, spec: {replicas: 3, "+test.spec+"}")
			c := NewClientBuilder().WithScheme(s).WithObjects(obj).Build()
			got := &autoscalingv1.Scale{Status: autoscalingv1.ScaleStatus{Selector: "stale"}}
			must(t, c.SubResource("scale").Get(t.Context(), obj, got))
			equal(t, kind, text(got), text(autoscalingv1.Scale{
				ObjectMeta: metav1.ObjectMeta{
					Namespace: "a", Name: "x", UID: "own", ResourceVersion: "999", CreationTimestamp: obj.GetCreationTimestamp(),
				},
				Spec: autoscalingv1.ScaleSpec{Replicas: 3}, Status: autoscalingv1.ScaleStatus{Replicas: 2, Selector: test.want},
			}))
		}
	})
}

func TestPatchOfAScaleWithoutABodyReturnsTheObject(t *testing.T) {
	for patchType, data := range map[types.PatchType]string{
		types.MergePatchType:          `{"spec":{"replicas":5}}`,
		types.StrategicMergePatchType: `{"spec":{"replicas":5}}`,
		types.JSONPatchType:           `[{"op":"replace","path":"/spec/replicas","value":5}]`,
	} {
		obj := manifest(deploymentKind, "spec: {replicas: 3, paused: true}")
		c := NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(obj).Build()
		must(t, c.SubResource("scale").Patch(t.Context(), obj, client.RawPatch(patchType, []byte(data))))
		want := manifest(deploymentKind, `metadata: {resourceVersion: "1000"}, spec: {replicas: 5, paused: true}`)
		equal(t, string(patchType), text(obj), text(want))
	}
}

func TestApplyOfASubresourceFillsObjectAndBody(t *testing.T) {
	ctx, c := t.Context(), withTargets(schemaless()).Build()
	obj := appsv1ac.Deployment("x", "a").WithFinalizers("stale")
	scale := autoscalingv1ac.Scale().WithFinalizers("stale").WithSpec(autoscalingv1ac.ScaleSpec().WithReplicas(4))
	must(t, c.SubResource("scale").Apply(ctx, obj, &client.SubResourceApplyOptions{SubResourceBody: scale}, me))
	const metadata = `{"name":"x","namespace":"a","resourceVersion":"1000"}`
	equal(t, "scale", text(scale.ObjectMetaApplyConfiguration)+text(scale.Spec.Replicas), metadata+"4")
	equal(t, "object", text(obj.ObjectMetaApplyConfiguration)+text(obj.Spec.Replicas), metadata+"4")

	status := appsv1ac.Deployment("x", "a").WithStatus(appsv1ac.DeploymentStatus().WithReplicas(2))
	must(t, c.Status().Apply(ctx, obj, &client.SubResourceApplyOptions{SubResourceBody: status}, me))
	equal(t, "status", text(obj.Status), `{"replicas":2}`)
	equal(t, "body", text(status), text(obj))

	must(t, c.SubResource("scale").Apply(ctx, obj, &client.SubResourceApplyOptions{SubResourceBody: autoscalingv1ac.Scale()}, you))
	equal(t, "after a scale without replicas", text(obj.Spec.Replicas), "4")
}

func TestSubresourcesWriteOnlyTheirPart(t *testing.T) {
	for name, test := range map[string]struct{ kind, want string }{
		"resize":              {"v1 Pod", "spec: new, status: old"},
		"ephemeralcontainers": {"v1 Pod", "spec: new, status: old"},
		"status":              {"v1 Pod", "spec: old, status: new"},
		"finalize":            {"v1 Namespace", "spec: new, status: old"},
		"approval":            {"certificates.k8s.io/v1 CertificateSigningRequest", "spec: old, status: new"},
	} {
		for _, verb := range []string{"Update", "Patch"} {
			obj := manifest(test.kind, "spec: old, status: old")
			body := manifest(test.kind, "spec: new, status: new, metadata: {labels: {a: b}}")
			sub := NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(obj).Build().SubResource(name)
			if verb == "Update" {
				must(t, sub.Update(t.Context(), obj, client.WithSubResourceBody(body)))
			} else {
				must(t, sub.Patch(t.Context(), obj, client.Merge, client.WithSubResourceBody(body)))
			}
			must(t, sub.Get(t.Context(), manifest(test.kind, ""), obj))
			equal(t, verb+" of "+name+" returns", text(body), text(obj))
			obj.SetNamespace("a")
			equal(t, verb+" of "+name, text(obj), text(manifest(test.kind, `metadata: {resourceVersion: "1000"}, `+test.want)))
		}
	}
}

func TestInvalidRequestsForSubresources(t *testing.T) {
	obj, pod, mouse := manifest(deploymentKind, ""), manifest("v1 Pod", ""), manifest(mouseKind, "")
	odd := manifest("apps/v1 ReplicaSet", "spec: {selector: {matchExpressions: [{key: a, operator: Odd}]}}")
	ctx, c := t.Context(), withTargets(schemaless()).WithObjects(mouse, odd).WithServerBehaviour(Identity).Build()
	scale, eviction, other := c.SubResource("scale"), c.SubResource("eviction"), c.SubResource("other")
	body := func(content string) client.SubResourceUpdateOption {
		return client.WithSubResourceBody(manifest("autoscaling/v1 Scale", content))
	}
	before := text(storedTargets(t, c))
	for i, test := range []struct {
		err    error
		reason metav1.StatusReason
		says   string
	}{
		{scale.Update(ctx, obj), "BadRequest", "WithSubResourceBody"},
		{scale.Update(ctx, obj, client.WithSubResourceBody(&corev1.Pod{})), "BadRequest", "Pod"},
		{scale.Update(ctx, obj, body("metadata: {uid: other}")), "Conflict", "UID"},
		{scale.Update(ctx, obj, body("spec: {replicas: many}")), "", ""},
		{scale.Update(ctx, mouse, body("")), "NotFound", `no subresource "scale"`},
		{scale.Patch(ctx, obj, mergePatch(`{`)), "BadRequest", "invalid JSON"},
		{scale.Patch(ctx, obj, mergePatch(`{"spec":{"replicas":"many"}}`)), "BadRequest", "replicas"},
		{scale.Patch(ctx, obj, mergePatch(`{"metadata":{"resourceVersion":"1"}}`)), "Conflict", "modified"},
		{scale.Apply(ctx, configuration(deploymentKind, "spec: {replicas: many}"), me), "", "replicas"},
		{scale.Get(ctx, odd, &autoscalingv1.Scale{}), "", "Odd"},
		{scale.Patch(ctx, odd, mergePatch(`{}`)), "", "Odd"},
		{scale.Apply(ctx, configuration("apps/v1 ReplicaSet", ""), me), "", "Odd"},
		{other.Create(ctx, pod, pod), "", `Create for the subresource "other"`},
		{other.Update(ctx, obj), "NotFound", `no subresource "other"`},
		{other.Get(ctx, mouse, mouse), "NotFound", `no subresource "other"`},
		{other.Apply(ctx, configuration(mouseKind, ""), me), "NotFound", `no subresource "other"`},
		{c.Status().Patch(ctx, mouse, client.Merge), "NotFound", "WithStatusSubresource"},
		{eviction.Create(ctx, obj, &policyv1.Eviction{}), "NotFound", `no subresource "eviction"`},
		{eviction.Create(ctx, pod, manifest("policy/v1 Eviction", "deleteOptions: 5")), "", "deleteOptions"},
	} {
		if test.err == nil || apierrors.ReasonForError(test.err) != test.reason || !strings.Contains(test.err.Error(), test.says) {
			t.Errorf("request %d: got %v, want the reason %q and the text %q", i, test.err, test.reason, test.says)
		}
	}
	equal(t, "objects", text(storedTargets(t, c)), before)
}

func TestBindingSchedulesAPod(t *testing.T) {
	inBothForms(t, func(t *testing.T, s *runtime.Scheme) {
		synctest.Test(t, func(t *testing.T) {
			pod, binding := manifest("v1 Pod", ""), manifest("v1 Binding", "target: {name: node}")
			c := NewClientBuilder().WithScheme(s).WithObjects(pod).Build()
			must(t, c.SubResource("binding").Create(t.Context(), pod, binding))
			failsWith(t, "second binding", c.SubResource("binding").Create(t.Context(), pod, binding), metav1.StatusReasonConflict)
			equal(t, "node", storedAt(t, c, "v1 Pod", "spec.nodeName"), `"node"`)
			if s == scheme.Scheme {
				equal(t, "conditions", storedAt(t, c, "v1 Pod", "status.conditions"),
					`[{"lastProbeTime":null,"lastTransitionTime":"2000-01-01T00:00:00Z","status":"True","type":"PodScheduled"}]`)
			}
		})
	})
}
