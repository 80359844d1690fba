// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"errors"
	"fmt"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// failures contains the cases about requests that the server refuses.
var failures = []behaviour{
	{"a used quota is reported, and retries become rare", func(f *fixture) {
		f.quota(3)
		rs := f.replicaSet("web", 100)
		f.awaitReplicas(rs, 3)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		f.expectEvent(rs, corev1.EventTypeWarning, "FailedCreate", "exceeded quota")
		// The first batches have one, two and four pods, and the last one fails. Then the controller tries one pod at a time, with
		// growing delays.
		const most = 40
		time.Sleep(stableTime) // count the attempts in this time
		if made, refused := f.requests("POST", "pods", false), f.requests("POST", "pods", true); made != 3 || refused > most {
			f.Errorf("%d pods were created, want 3, and %d refused, want at most %d", made, refused, most)
		}
	}},
	{"pods are created when the quota is raised", func(f *fixture) {
		q := f.quota(3)
		rs := f.replicaSet("web", 12)
		f.awaitReplicas(rs, 3)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		f.raiseQuota(q, 8)
		f.awaitReplicas(rs, 8)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		f.raiseQuota(q, 20)
		f.expectReplicas(rs, 12)
		f.expectFailure(rs, "")
	}},
	{"scaling down to the quota removes the condition", func(f *fixture) {
		f.quota(2)
		rs := f.replicaSet("web", 5)
		f.awaitReplicas(rs, 2)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		f.scale(rs, 2)
		f.expectReplicas(rs, 2)
		f.expectFailure(rs, "")
	}},
	{"pods are created when the reason for their refusal is gone", func(f *fixture) {
		rs := f.replicaSet("web", 2, func(rs *appsv1.ReplicaSet) { rs.Spec.Template.Spec.ServiceAccountName = "nobody" })
		f.expectFailure(rs, "FailedCreate", `serviceaccount "nobody" not found`)
		f.expectReplicas(rs, 0)
		f.create(&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "nobody"}})
		f.expectReplicas(rs, 2)
		f.expectFailure(rs, "")
	}},
	{"the status counts the other pods if a replacement is refused", func(f *fixture) {
		f.quota(3)
		rs := f.filledReplicaSet("web", 3)
		gone := f.podsOf(rs)[0]
		f.delete(&gone, immediately) // the quota is not recalculated: no controller does that here
		f.awaitReplicas(rs, 2)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		f.expectStatus(rs, 2, 2, 0, 0, 0)
	}},
	{"the condition keeps its first time and message", func(f *fixture) {
		f.quota(1)
		rs := f.replicaSet("web", 3)
		f.expectFailure(rs, "FailedCreate", "exceeded quota")
		first := f.status(rs).Conditions[0]
		f.merge(rs, `{"spec":{"template":{"metadata":{"annotations":{"note":"n"}}}}}`)
		f.expectReplicas(rs, 1)
		if now := f.status(rs).Conditions; len(now) != 1 || now[0] != first {
			f.Errorf("the conditions are %+v, were %+v", now, first)
		}
	}},
	{"refused deletions are reported and retried", func(f *fixture) {
		harness.NeedKubernetes(f, 30, "ValidatingAdmissionPolicy")
		rs := f.filledReplicaSet("web", 3)
		policy := f.forbidDeletes()
		f.scale(rs, 1)
		f.expectFailure(rs, "FailedDelete", "not now")
		f.expectEvent(rs, corev1.EventTypeWarning, "FailedDelete", "not now")
		f.expectStatus(rs, 3, 3, 0, 0, 0)
		f.delete(policy)
		f.expectReplicas(rs, 1)
		f.expectFailure(rs, "")
	}},
}

// quota limits the number of pods in the namespace to n. No controller counts existing pods here; the server counts those that it
// accepts.
func (f *fixture) quota(n int64) *corev1.ResourceQuota {
	f.Helper()
	q := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "quota"},
		Spec:       corev1.ResourceQuotaSpec{Hard: podCount(n)},
	}
	f.create(q)
	f.mergeStatus(q, `{"status":{"hard":{"pods":"%d"},"used":{"pods":"%d"}}}`, n, n)
	f.eventually(func() error {
		if err := f.createProbe(); !isRefused(err) {
			return fmt.Errorf("the quota is not known yet: %v", err)
		}
		return nil
	})
	f.mergeStatus(q, `{"status":{"used":{"pods":"0"}}}`)
	f.eventually(f.createProbe)
	f.mergeStatus(q, `{"status":{"used":{"pods":"0"}}}`) // the probe was counted
	return q
}

// createProbe creates a pod and deletes it again. Dry runs do not check the quota.
func (f *fixture) createProbe() error {
	f.Helper()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "probe"}, Spec: corev1.PodSpec{Containers: containers}}
	if err := f.live.Create(f.Context(), pod); err != nil {
		return err
	}
	f.delete(pod, immediately)
	return nil
}

// raiseQuota changes the quota.
func (f *fixture) raiseQuota(q *corev1.ResourceQuota, n int64) {
	f.Helper()
	f.merge(q, `{"spec":{"hard":{"pods":"%d"}}}`, n)
	f.mergeStatus(q, `{"status":{"hard":{"pods":"%d"}}}`, n)
}

func podCount(n int64) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourcePods: *resource.NewQuantity(n, resource.DecimalSI)}
}

// forbidDeletes makes the server refuse to delete pods in the namespace, until the returned object is deleted.
func (f *fixture) forbidDeletes() client.Object {
	f.Helper()
	policy := &admissionv1.ValidatingAdmissionPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: f.namespace},
		Spec: admissionv1.ValidatingAdmissionPolicySpec{
			MatchConstraints: &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: admissionv1.RuleWithOperations{
				Operations: []admissionv1.OperationType{admissionv1.Delete},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}},
			}}}},
			Validations: []admissionv1.Validation{{Expression: "false", Message: "not now"}},
		},
	}
	binding := &admissionv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: metav1.ObjectMeta{Name: f.namespace},
		Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName:        policy.Name,
			ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
			MatchResources: &admissionv1.MatchResources{NamespaceSelector: &metav1.LabelSelector{
				MatchLabels: map[string]string{corev1.LabelMetadataName: f.namespace},
			}},
		},
	}
	f.create(policy)
	f.create(binding)
	victim := f.pods()[0]
	f.eventually(func() error {
		if err := f.live.Delete(f.Context(), &victim, client.DryRunAll); !isRefused(err) {
			return errors.Join(errors.New("a delete is not refused yet"), err)
		}
		return nil
	})
	return binding
}
