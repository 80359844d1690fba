// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// storedAsWeb returns generation 2 of the object shop/web. kind is an apiVersion and a kind.
func storedAsWeb(t *testing.T, kind, spec, status string) *unstructured.Unstructured {
	t.Helper()
	version, kind, _ := strings.Cut(kind, " ")
	obj := &unstructured.Unstructured{}
	must(t, yaml.Unmarshal(fmt.Appendf(nil, `{apiVersion: %s, kind: %s, spec: {%s}, status: {%s},
		metadata: {namespace: shop, name: web, generation: 2, resourceVersion: "1"}}`, version, kind, spec, status), obj))
	return obj
}

// verdictOf returns "Ready", or the reason and the cause that keep.Ready gives.
func verdictOf(obj client.Object) string {
	condition, reason, message := keep.StateOf(keep.Ready(obj))
	if _, cause, found := strings.Cut(message, ": "); found {
		return reason + ": " + cause
	}
	return condition
}

// Parts of waysToGetStuck.
const (
	aDeployment, aReplicaSet  = "apps/v1 Deployment", "apps/v1 ReplicaSet"
	aStatefulSet, aDaemonSet  = "apps/v1 StatefulSet", "apps/v1 DaemonSet"
	aJob, aPod                = "batch/v1 Job", "v1 Pod"
	aCRD                      = "apiextensions.k8s.io/v1 CustomResourceDefinition"
	notReady, childFailed     = "ChildNotReady: ", "ChildFailed: "
	selectsWeb, statusCurrent = "selector: {matchLabels: {app: web}}, ", "observedGeneration: 2, "
	selectsByUID              = "selector: {matchLabels: {batch.kubernetes.io/controller-uid: 0b6f3c1e}}, "

	describePods    = "kubectl describe pods -n shop -l app=web"
	describeJobPods = "kubectl describe pods -n shop -l batch.kubernetes.io/job-name=web"
	describePod     = "kubectl describe pod web -n shop"
	toSeeWhy        = "; to see why, run: "
	eventsAndRun    = "; if that lasts, look at its events, and run: "
	deleteThePod    = "; Kubernetes does not start it again, so delete the Pod to get a new one"

	pastDeadline = `{type: Progressing, status: "False", reason: ProgressDeadlineExceeded,
		message: ReplicaSet "web-5d4f" has timed out progressing.}`
	overQuota   = `pods "web-5d4f-x7k2p" is forbidden - exceeded quota`
	podsRefused = `{type: ReplicaFailure, status: "True", reason: FailedCreate, message: ` + overQuota + `}`
	podUnready  = `{type: PodScheduled, status: "True"},
		{type: Ready, status: "False", reason: ContainersNotReady, message: "containers with unready status: [main]"}`
	podCompleted = `{type: Ready, status: "False", reason: PodCompleted}`
	shutDown     = "Pod was terminated in response to imminent node shutdown."
	jobGaveUp    = `conditions: [{type: Failed, status: "True", reason: BackoffLimitExceeded,
		message: Job has reached the specified backoff limit}]`
)

// waysToGetStuck has the statuses that Kubernetes' controllers leave. "A pod is unwell" stands for
// a bad image, a crash, a failing probe, a missing volume and a lack of room, which look the same
// in the status of a workload.
var waysToGetStuck = []struct{ kind, way, spec, status, want string }{
	{aDeployment, "its first pod is unwell", selectsWeb, statusCurrent + "replicas: 1, updatedReplicas: 1",
		notReady + "0 of 1 pods are available" + toSeeWhy + describePods},
	{aDeployment, "its new pod is unwell", selectsWeb, statusCurrent + "replicas: 2, updatedReplicas: 1, availableReplicas: 1",
		notReady + "its new pods are not available" + toSeeWhy + describePods},
	{aDeployment, "its new pod is unwell after the deadline", selectsWeb,
		statusCurrent + "replicas: 2, updatedReplicas: 1, availableReplicas: 1, conditions: [" + pastDeadline + "]",
		childFailed + "its new pods are not available, and the rollout has exceeded its deadline" + toSeeWhy + describePods},
	{aDeployment, "the first of three new pods is unwell", selectsWeb + "replicas: 3",
		statusCurrent + "replicas: 4, updatedReplicas: 1, availableReplicas: 3",
		notReady + "1 of 3 pods are up to date, and its new pods are not available" + toSeeWhy + describePods},
	{aDeployment, "its old pod does not end", selectsWeb + "strategy: {type: Recreate}", statusCurrent + "terminatingReplicas: 1",
		notReady + "0 of 1 pods are up to date" + toSeeWhy + describePods},
	{aDeployment, "it is not scaled down", selectsWeb, statusCurrent + "replicas: 2, updatedReplicas: 2, availableReplicas: 1",
		notReady + "it has 2 pods instead of 1" + toSeeWhy + describePods},
	{aDeployment, "it is not scaled to zero", selectsWeb + "replicas: 0", statusCurrent + "replicas: 1",
		notReady + "it has 1 pods instead of 0" + toSeeWhy + describePods},
	{aDeployment, "its old pod is not removed", selectsWeb, statusCurrent + "replicas: 2, updatedReplicas: 1, availableReplicas: 2",
		notReady + "it has 2 pods instead of 1" + toSeeWhy + describePods},
	{aDeployment, "its pods are refused", selectsWeb, statusCurrent + "replicas: 1, availableReplicas: 1, conditions: [" + podsRefused + "]",
		notReady + overQuota},
	{aDeployment, "its ReplicaSet is refused", selectsWeb, `observedGeneration: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1,
		conditions: [{type: Progressing, status: "False", reason: ReplicaSetCreateError, message: Failed to create new replica set}]`,
		notReady + "Failed to create new replica set"},
	{aDeployment, "it is paused", selectsWeb + "paused: true", statusCurrent + "replicas: 1, availableReplicas: 1",
		notReady + "0 of 1 pods are up to date, and the rollout is paused"},
	{aDeployment, "it is paused, and its pod is unwell", selectsWeb + "paused: true", statusCurrent + "replicas: 1, updatedReplicas: 1",
		notReady + "0 of 1 pods are available, and the rollout is paused" + toSeeWhy + describePods},
	{aDeployment, "no controller runs", selectsWeb, "", notReady + "its controller has not seen the last change"},

	{aReplicaSet, "a pod is unwell", selectsWeb, statusCurrent + "replicas: 1",
		notReady + "0 of 1 pods are available" + toSeeWhy + describePods},
	{aReplicaSet, "its pods are refused", selectsWeb, statusCurrent + "conditions: [" + podsRefused + "]", notReady + overQuota},

	{aStatefulSet, "its pod or its PVC is refused", selectsWeb, statusCurrent,
		notReady + "0 of 1 pods are up to date" + eventsAndRun + describePods},
	{aStatefulSet, "its pod is unwell", selectsWeb, statusCurrent + "replicas: 1, updatedReplicas: 1",
		notReady + "0 of 1 pods are available" + eventsAndRun + describePods},
	{aStatefulSet, "a pod of an earlier template is unwell", selectsWeb, statusCurrent + "replicas: 1",
		notReady + "0 of 1 pods are up to date; Kubernetes does not update a pod that is not ready, " +
			"so delete such a pod once its template is correct" + eventsAndRun + describePods},
	{aStatefulSet, "a pod does not end", selectsWeb, statusCurrent + "replicas: 2, updatedReplicas: 2, availableReplicas: 1",
		notReady + "it has 2 pods instead of 1" + eventsAndRun + describePods},

	{aDaemonSet, "its pods are refused", selectsWeb, statusCurrent + "desiredNumberScheduled: 2",
		notReady + "0 of 2 pods are up to date" + eventsAndRun + describePods},
	{aDaemonSet, "a pod is unwell, or its node is down", selectsWeb,
		statusCurrent + "desiredNumberScheduled: 2, updatedNumberScheduled: 2, numberAvailable: 1",
		notReady + "1 of 2 pods are available" + eventsAndRun + describePods},

	{aJob, "its pod is refused", selectsByUID, "", notReady + "it has no pods yet; if that lasts, its events say why"},
	{aJob, "its pod is unwell", selectsByUID, "active: 1, ready: 0", notReady + "it is still running" + eventsAndRun + describeJobPods},
	{aJob, "its second pod is refused", selectsByUID, "failed: 1", notReady + "it is still running" + eventsAndRun + describeJobPods},
	{aJob, "a pod with the user's labels is unwell", selectsWeb + "manualSelector: true", "active: 1",
		notReady + "it is still running" + eventsAndRun + describePods},
	{aJob, "it is suspended", selectsByUID + "suspend: true", "", notReady + "it is suspended"},
	{aJob, "its pods have failed", selectsByUID + "template: {spec: {restartPolicy: Never}}", "failed: 7, " + jobGaveUp,
		childFailed + "Job has reached the specified backoff limit" + toSeeWhy + describeJobPods},
	{aJob, "its pod has failed, and is removed", selectsByUID + "template: {spec: {restartPolicy: OnFailure}}", "failed: 1, " + jobGaveUp,
		childFailed + "Job has reached the specified backoff limit; to keep the failed pods and their logs, use restartPolicy Never"},
	{aJob, "its time is over", selectsByUID,
		`failed: 1, conditions: [{type: Failed, status: "True", reason: DeadlineExceeded, message: Job was active too long}]`,
		childFailed + "Job was active too long"},

	{aPod, "it fits on no node", "", `phase: Pending,
		conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: "0/3 nodes are available: 3 Insufficient cpu."}]`,
		notReady + "0/3 nodes are available: 3 Insufficient cpu."},
	{aPod, "no scheduler has its name", "schedulerName: other", "phase: Pending",
		notReady + "the condition Ready is missing" + toSeeWhy + describePod},
	{aPod, "its image is missing", "", "phase: Pending, conditions: [" + podUnready + `],
		containerStatuses: [{name: main, state: {waiting: {reason: ImagePullBackOff, message: Back-off pulling image}}}]`,
		notReady + "the container main waits: ImagePullBackOff" + toSeeWhy + describePod},
	{aPod, "its volume is not mounted", "", "phase: Pending, conditions: [" + podUnready + `],
		containerStatuses: [{name: main, state: {waiting: {reason: ContainerCreating}}}]`,
		notReady + "the container main waits: ContainerCreating" + toSeeWhy + describePod},
	{aPod, "its init container crashes", "", "phase: Pending, conditions: [" + podUnready + `],
		initContainerStatuses: [{name: setup, state: {waiting: {reason: CrashLoopBackOff}}}],
		containerStatuses: [{name: main, state: {waiting: {reason: PodInitializing}}}]`,
		notReady + "the container setup waits: CrashLoopBackOff" + toSeeWhy + describePod},
	{aPod, "its probe fails", "", "phase: Running, conditions: [" + podUnready + "], containerStatuses: [{name: main, state: {running: {}}}]",
		notReady + "containers with unready status: [main]" + toSeeWhy + describePod},
	{aPod, "its node is down", "", `phase: Running, conditions: [{type: Ready, status: "False"}]`,
		notReady + "the condition Ready is False" + toSeeWhy + describePod},
	{aPod, "its only run has failed", "restartPolicy: Never", "phase: Failed",
		childFailed + "a container has ended with an error" + toSeeWhy + describePod},
	{aPod, "it was evicted", "restartPolicy: Always", "phase: Failed, reason: Evicted, message: 'The node was low on memory. '",
		childFailed + "The node was low on memory" + deleteThePod},
	{aPod, "its node has shut down", "restartPolicy: Always",
		"phase: Succeeded, reason: Terminated, message: " + shutDown + ", conditions: [" + podCompleted + "]",
		childFailed + "Pod was terminated in response to imminent node shutdown" + deleteThePod},
	{aPod, "it was stopped without a message", "restartPolicy: Always", "phase: Succeeded, conditions: [" + podCompleted + "]",
		childFailed + "its containers were stopped" + deleteThePod},
	{aPod, "it was stopped, and then got another image", "restartPolicy: Always", "observedGeneration: 1, phase: Succeeded",
		childFailed + "its containers were stopped" + deleteThePod},
	{aPod, "it was complete, and then got another image", "restartPolicy: Never", "observedGeneration: 1, phase: Succeeded",
		notReady + "it has ended before the last change" + deleteThePod},

	{"v1 PersistentVolumeClaim", "its volume was deleted", "", "phase: Lost", childFailed + "its volume is lost"},
	{"v1 Service", "it gets no load balancer", "type: LoadBalancer, selector: {app: web}", "loadBalancer: {}",
		notReady + "its load balancer has no address; if that lasts, look at its events, and check that the cluster provides load balancers"},
	{aCRD, "another CRD has its name", "",
		`conditions: [{type: NamesAccepted, status: "False", reason: KindConflict, message: '"Site" is already in use'},
		{type: Established, status: "False", reason: NotAccepted, message: not all names are accepted}]`,
		childFailed + `"Site" is already in use`},
}

func TestEachWayToGetStuckHasItsCauseOrWhereToLook(t *testing.T) {
	for _, test := range waysToGetStuck {
		obj := storedAsWeb(t, test.kind, test.spec, test.status)
		forms := []client.Object{obj}
		if typed, err := newScheme().New(obj.GroupVersionKind()); err == nil {
			data, err := obj.MarshalJSON()
			must(t, err)
			must(t, yaml.Unmarshal(data, typed))
			typed.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{}) // as from a server
			forms = append(forms, typed.(client.Object))
		}

		for _, form := range forms {
			if got := verdictOf(form); got != test.want {
				t.Errorf("%s, %s, as %T:\ngot  %s\nwant %s", test.kind, test.way, form, got, test.want)
			}
		}
	}
}

func TestStuckDeletionSaysWhereToLook(t *testing.T) {
	pvc := storedAsWeb(t, "v1 PersistentVolumeClaim", "", "phase: Bound")
	pvc.SetDeletionTimestamp(new(metav1.Now()))
	wantError(t, keep.Ready(pvc), "PersistentVolumeClaim web is being deleted; if that lasts, look at its finalizers")
}

func TestPodThatRunsOnceIsReadyWhenComplete(t *testing.T) {
	for _, policy := range []string{"Never", "OnFailure"} {
		pod := storedAsWeb(t, aPod, "restartPolicy: "+policy, statusCurrent+"phase: Succeeded, conditions: ["+podCompleted+"]")
		if got := verdictOf(pod); got != "Ready" {
			t.Errorf("%s: got %s, want Ready", policy, got)
		}
	}
}

func TestSelectorInACommandIsOneWordForAShell(t *testing.T) {
	for selector, want := range map[string]string{
		"matchLabels: {tier: a, app.kubernetes.io/name: web}":              " -l app.kubernetes.io/name=web,tier=a",
		"matchExpressions: [{key: tier, operator: In, values: [b, a]}]":    " -l 'tier in (a,b)'",
		"matchExpressions: [{key: canary, operator: DoesNotExist}]":        " -l '!canary'",
		`matchLabels: {app: "it's no label, so no server would store it"}`: "",
	} {
		got := verdictOf(storedAsWeb(t, aDeployment, "selector: {"+selector+"}", statusCurrent+"replicas: 1, updatedReplicas: 1"))
		if want = "run: kubectl describe pods -n shop" + want; !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want it to end with %q", selector, got, want)
		}
	}
}

// Each new message costs a write of the owner's status.
func TestHealthyRolloutHasOneMessageForEachStep(t *testing.T) {
	type counts struct{ all, updated, available int32 }
	for replicas, statuses := range map[int32][]counts{
		1: {{1, 0, 1}, {2, 1, 1}, {2, 1, 2}},
		3: {{3, 0, 3}, {4, 1, 3}, {4, 1, 4}, {3, 1, 3}, {4, 2, 3}, {4, 2, 4}, {3, 2, 3}, {4, 3, 3}, {4, 3, 4}},
	} {
		web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}, Spec: appsv1.DeploymentSpec{Replicas: &replicas}}
		var messages []string
		for _, pods := range statuses {
			web.Status = appsv1.DeploymentStatus{Replicas: pods.all, UpdatedReplicas: pods.updated, AvailableReplicas: pods.available}
			messages = append(messages, verdictOf(web))
		}

		// There is one step for each new pod, and one for the end of the last old pod. With several
		// pods, the start has a message of its own.
		want := map[int32]int{1: 2, 3: 5}[replicas]
		if messages = slices.Compact(messages); len(messages) > want {
			t.Errorf("%d replicas: got %d messages, want at most %d: %q", replicas, len(messages), want, messages)
		}
	}
}
