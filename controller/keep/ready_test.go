// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

func TestReady(t *testing.T) {
	const (
		deployment, statefulSet, daemonSet = "apps/v1 Deployment", "apps/v1 StatefulSet", "apps/v1 DaemonSet"
		job, pod, custom                   = "batch/v1 Job", "v1 Pod", "example.com/v1 Deployment"

		unseen   = "Reconciling: its controller has not seen the last change"
		hint     = "; if that lasts, look at its events, and run: kubectl describe pods"
		jobHint  = hint + " -l batch.kubernetes.io/job-name=x"
		podsHint = "; to see why, run: kubectl describe pods"
		podHint  = "; to see why, run: kubectl describe pod x"
		seen     = "observedGeneration: 2, "
		twoPods  = seen + "replicas: 2, availableReplicas: 2, "
		deadline = `{type: Progressing, status: "False", reason: ProgressDeadlineExceeded}`
		quota    = `{type: ReplicaFailure, status: "True", message: exceeded quota}`
	)
	for _, test := range []struct{ kind, spec, status, want string }{
		{deployment, "replicas: 2", twoPods + "updatedReplicas: 2", "Ready"},
		{deployment, "replicas: 0", seen, "Ready"},
		{deployment, "replicas: 0", "", unseen},
		{deployment, "", seen + "replicas: 2, updatedReplicas: 1, availableReplicas: 1",
			"Reconciling: its new pods are not available" + podsHint},
		{deployment, "", seen + "replicas: 1, updatedReplicas: 1", "Reconciling: 0 of 1 pods are available" + podsHint},
		{deployment, "replicas: 2, paused: true", twoPods, "Reconciling: 0 of 2 pods are up to date, and the rollout is paused"},
		{deployment, "", seen + "conditions: [" + quota + "]", "Reconciling: exceeded quota"},
		{deployment, "", seen + "conditions: [" + quota + "," + deadline + "]",
			"Stalled: exceeded quota, and the rollout has exceeded its deadline"},
		{deployment, "", "observedGeneration: 1, conditions: [" + deadline + "]", unseen},
		{deployment, "replicas: 0, paused: true", seen + "conditions: [" + quota + "," + deadline + "]", "Ready"},
		{"apps/v1 ControllerRevision", "", "", "Ready"},
		{"apps/v1 ReplicaSet", "replicas: 3", twoPods, "Reconciling: 2 of 3 pods are available" + podsHint},
		{"apps/v1 ReplicaSet", "replicas: 2", twoPods, "Ready"},

		{statefulSet, "replicas: 2", twoPods + "updatedReplicas: 1", "Reconciling: 1 of 2 pods are up to date" + hint},
		{statefulSet, "replicas: 2, updateStrategy: {rollingUpdate: {partition: 1}}", twoPods + "updatedReplicas: 1", "Ready"},
		{statefulSet, "replicas: 2, updateStrategy: {type: OnDelete}", twoPods, "Ready"},
		{statefulSet, "replicas: 2", seen, "Reconciling: 0 of 2 pods are up to date" + hint},
		{statefulSet, "", seen + "replicas: 1", "Reconciling: 0 of 1 pods are up to date" +
			"; Kubernetes does not update a pod that is not ready, so delete such a pod once its template is correct" + hint},
		{statefulSet, "podManagementPolicy: Parallel", seen + "replicas: 1", "Reconciling: 0 of 1 pods are up to date" + hint},
		{statefulSet, "", seen + "replicas: 1, updatedReplicas: 1", "Reconciling: 0 of 1 pods are available" + hint},
		{daemonSet, "", seen, "Ready"},
		{daemonSet, "", seen + "desiredNumberScheduled: 2, numberAvailable: 2", "Reconciling: 0 of 2 pods are up to date" + hint},
		{daemonSet, "updateStrategy: {type: OnDelete}", seen + "desiredNumberScheduled: 2", "Reconciling: 0 of 2 pods are available" + hint},

		{job, "", "active: 1", "Reconciling: it is still running" + jobHint},
		{job, "", "", "Reconciling: it has no pods yet; if that lasts, its events say why"},
		{job, "", `conditions: [{type: FailureTarget, status: "True", reason: DeadlineExceeded}]`,
			"Reconciling: it is about to fail: DeadlineExceeded"},
		{job, "suspend: true", "", "Reconciling: it is suspended"},
		{job, "", `conditions: [{type: Complete, status: "True"}]`, "Ready"},
		{job, "", `conditions: [{type: Failed, status: "True", reason: BackoffLimitExceeded}]`,
			"Stalled: BackoffLimitExceeded" + podsHint + " -l batch.kubernetes.io/job-name=x"},
		{job, "", "failed: 1", "Reconciling: it is still running" + jobHint},
		{job, "", "succeeded: 1", "Reconciling: it is still running" + jobHint},
		{pod, "", "", "Reconciling: the condition Ready is missing" + podHint},
		{pod, "", `conditions: [{type: Ready, status: "True"}], containerStatuses: [{state: {waiting: {reason: Old}}}]`, "Ready"},
		{pod, "", "initContainerStatuses: [{}, {name: b, state: {waiting: {reason: Init}}}]",
			"Reconciling: the container b waits: Init" + podHint},
		{pod, "", "phase: Failed", "Stalled: a container has ended with an error" + podHint},
		{pod, "", "phase: Succeeded", "Ready"},
		{pod, "", "phase: Failed, message: evicted", "Stalled: evicted"},
		{pod, "", `conditions: [{type: PodScheduled, status: "False", message: no node fits}]`, "Reconciling: no node fits"},
		{pod, "", "containerStatuses: [{name: a, state: {waiting: {reason: ErrImagePull}}}]",
			"Reconciling: the container a waits: ErrImagePull" + podHint},

		{"v1 PersistentVolumeClaim", "", "phase: Pending", "Ready"},
		{"v1 PersistentVolumeClaim", "", "phase: Lost", "Stalled: its volume is lost"},
		{"v1 Service", "type: LoadBalancer", "loadBalancer: {}", "Reconciling: its load balancer has no address" +
			"; if that lasts, look at its events, and check that the cluster provides load balancers"},
		{"v1 Service", "type: LoadBalancer", "loadBalancer: {ingress: [{hostname: a}]}", "Ready"},
		{"v1 Service", "", "", "Ready"},
		{"apiextensions.k8s.io/v1 CustomResourceDefinition", "", `conditions: [{type: Established, status: "True"}]`, "Ready"},
		{"apiextensions.k8s.io/v1 CustomResourceDefinition", "", `conditions: [{type: NamesAccepted, status: "False", message: in use}]`,
			"Stalled: in use"},
		{"apiextensions.k8s.io/v1 CustomResourceDefinition", "", "", "Reconciling: the condition Established is missing"},

		{"example.com/v1 Site", "", `conditions: [{type: Ready, status: "True"}]`, "Ready"},
		{custom, "", `conditions: [{type: Ready, status: "True"}, {type: Reconciling, status: "True", reason: Busy}]`, "Reconciling: Busy"},
		{custom, "", "", "Ready"},
		{custom, "replicas: many", `observedGeneration: 7f9c, phase: 3, conditions: [{type: Ready, status: "True"}]`, "Ready"},
		{custom, "", "observedGeneration: -1", unseen},
		{custom, "", `conditions: [{type: Available, status: "True", observedGeneration: 1}]`, unseen},
		{custom, "", `conditions: [{type: Ready, status: "True", observedGeneration: 1}]`, unseen},
		{custom, "", `conditions: [{type: Ready, status: "False", message: issuing}]`, "Reconciling: issuing"},
		{custom, "", `conditions: [{type: Available, status: Unknown}]`, "Reconciling: the condition Available is Unknown"},
		{custom, "", `conditions: [{type: Ready, status: "False"}, {type: Stalled, status: "True", message: no issuer}]`, "Stalled: no issuer"},
	} {
		version, kind, _ := strings.Cut(test.kind, " ")
		text := fmt.Sprintf(`{apiVersion: %s, kind: %s, metadata: {name: x, generation: 2, resourceVersion: "1"}, spec: {%s}, status: {%s}}`,
			version, kind, test.spec, test.status)
		obj := &unstructured.Unstructured{}
		must(t, yaml.Unmarshal([]byte(text), obj))
		forms := []client.Object{obj}
		typed, err := newScheme().New(obj.GroupVersionKind())
		if err == nil {
			must(t, yaml.Unmarshal([]byte(text), typed))
			typed.GetObjectKind().SetGroupVersionKind(metav1.Unversioned.WithKind("")) // an answer of the server has none
			forms = append(forms, typed.(client.Object))
		}
		for _, form := range forms {
			got, _, message := keep.StateOf(keep.Ready(form))
			if _, cause, found := strings.Cut(message, ": "); found {
				got += ": " + cause
			}
			if got != test.want {
				t.Errorf("%T %s:\ngot  %s\nwant %s", form, text, got, test.want)
			}
		}
	}
}

func TestReadyOfSeveral(t *testing.T) {
	stored := metav1.ObjectMeta{Name: "x", ResourceVersion: "1"}
	fine, unapplied, fresh := &corev1.Secret{ObjectMeta: stored}, &appsv1.Deployment{}, &Site{ObjectMeta: stored}
	failed := &corev1.Pod{ObjectMeta: stored, Status: corev1.PodStatus{Phase: corev1.PodFailed}}
	deleted := fine.DeepCopy()
	deleted.DeletionTimestamp = new(metav1.Now())
	must(t, keep.Ready())
	must(t, keep.Ready(keep.With(fine, keep.Once), &corev1.Namespace{ObjectMeta: stored}))
	wantError(t, keep.Ready(fine, unapplied, fresh), "it has not been applied")
	wantError(t, keep.Ready(fresh, unapplied), "Site x is not ready: it has no conditions yet")
	wantError(t, keep.Ready(unapplied, failed), "Pod x has failed")
	wantError(t, keep.Ready(deleted), "Secret x is being deleted")
	wantError(t, keep.Ready(&corev1.Pod{ObjectMeta: deleted.ObjectMeta, Status: failed.Status}), "Pod x is being deleted")
	wantError(t, keep.Ready(deleted, failed), "Pod x has failed")
	wantError(t, keep.Ready(fresh, deleted), "Site x is not ready")
	wantError(t, keep.Ready(keep.With(nil)), "an object is nil")
	wantError(t, keep.Ready(&metav1.PartialObjectMetadata{ObjectMeta: stored}), "read the whole object")
}

func TestReadyWhen(t *testing.T) {
	const accepted = `{type: Accepted, status: "True"}`
	for _, test := range []struct{ conditions, names, want string }{
		{"", "Ready", "the condition Ready is missing"},
		{`{type: Ready, status: "True", observedGeneration: 2}`, "Ready", ""},
		{`{type: Programmed, status: "True", observedGeneration: 1}`, "Programmed", "has not seen the last change"},
		{accepted + `, {type: Bound, status: "False"}`, "Ready", "it has Accepted=True; Bound=False"},
		{`{type: NotReady, status: "True", message: no brokers}`, "Ready", "Ready is missing; it has NotReady=True: no brokers"},
		{accepted + `, {type: Programmed, status: "False", message: no address}`, "Accepted Programmed", "is not ready: no address"},
		{accepted + `, {type: Ready, status: "False"}`, "Accepted", ""},
		{accepted + `, {type: Stalled, status: "True", message: no class}`, "Accepted", "has failed: no class"},
		{accepted + `, {type: Ready, status: "True", observedGeneration: 1}`, "Accepted", ""},
		{accepted + `, {type: Available, status: "False", observedGeneration: 1}`, "Accepted", ""},
		{accepted + `, {type: Ready, status: "True", observedGeneration: 1}`, "Accepted Ready", "has not seen the last change"},
		{`{type: Ready, status: "False", observedGeneration: 1}, {type: Stalled, status: "True"}`, "Ready", "has not seen the last change"},
	} {
		obj := &unstructured.Unstructured{}
		must(t, yaml.Unmarshal([]byte(`{apiVersion: example.com/v1, kind: Other, metadata: {name: x, generation: 2, resourceVersion: "1"}, `+
			`status: {conditions: [`+test.conditions+`]}}`), obj))
		child := keep.With(obj)
		for name := range strings.FieldsSeq(test.names) {
			child = keep.With(child, keep.ReadyWhen(name))
		}
		if test.want == "" {
			must(t, keep.Ready(child))
			continue
		}
		wantError(t, keep.Ready(child), test.want)
	}
	wantError(t, keep.Ready(keep.With(page("home"), keep.ReadyWhen(""))), "is not a rule")
}

// siteWith is a custom resource with another type of status.
type siteWith[S any] struct {
	Site
	Status S `json:"status"`
}

func TestOnlyAGoTypeWithConditionsWaitsForThem(t *testing.T) {
	type Pod struct{ siteWith[string] } // not that of Kubernetes
	site := Site{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}}
	must(t, keep.Ready(&siteWith[struct{ Phase string }]{Site: site}, &Pod{siteWith[string]{Site: site}}))
	wantError(t, keep.Ready(&siteWith[*SiteStatus]{Site: site}), "no conditions yet")
	wantError(t, keep.Ready(&siteWith[func()]{Site: site}), "unsupported type")
}
