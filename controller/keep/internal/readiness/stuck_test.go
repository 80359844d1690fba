// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// For each way in which an object can get stuck, keep.Ready must give the cause or say where to
// look for it. A case has the spec, and the status that Kubernetes' controllers leave, for the
// object shop/web at generation 2. An "unhealthy" pod stands for a bad image, a crash, a failing
// probe, a missing volume or a lack of room, which all look the same in the status of a workload.

const (
	webSelector = "selector: {matchLabels: {app: web}}, "
	podsHint    = "; to see why, run: kubectl describe pods -n shop -l app=web"
	eventsHint  = "; if that lasts, look at its events, and run: kubectl describe pods -n shop -l app=web"

	quotaMessage = `pods "web-5d4f-x7k2p" is forbidden - exceeded quota`
	podsRefused  = "ReplicaFailure=True, reason: FailedCreate, message: " + quotaMessage
)

func TestDeploymentWithUnhealthyPods(t *testing.T) {
	const newPodUnhealthy = currentGeneration + "replicas: 2, updatedReplicas: 1, availableReplicas: 1, "
	const pastDeadline = "Progressing=False, reason: ProgressDeadlineExceeded, " +
		`message: ReplicaSet "web-5d4f" has timed out progressing.`
	checkReadiness(t, deploymentKind, "shop", readinessCases{
		"its first pod": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 1, updatedReplicas: 1",
			want:   notReady("0 of 1 pods are available" + podsHint),
		},
		"its new pod": {
			spec:   webSelector,
			status: newPodUnhealthy,
			want:   notReady("its new pods are not available" + podsHint),
		},
		"its new pod, after the deadline": {
			spec:   webSelector,
			status: newPodUnhealthy + conditionsYAML(pastDeadline),
			want:   hasFailed("its new pods are not available, and the rollout has exceeded its deadline" + podsHint),
		},
		"the first of three new pods": {
			spec:   webSelector + "replicas: 3",
			status: currentGeneration + "replicas: 4, updatedReplicas: 1, availableReplicas: 3",
			want:   notReady("1 of 3 pods are up to date, and its new pods are not available" + podsHint),
		},
		"while it is paused": {
			spec:   webSelector + "paused: true",
			status: currentGeneration + "replicas: 1, updatedReplicas: 1",
			want:   notReady("0 of 1 pods are available, and the rollout is paused" + podsHint),
		},
	})
}

func TestStuckDeployment(t *testing.T) {
	checkReadiness(t, deploymentKind, "shop", readinessCases{
		"no controller runs": {spec: webSelector, want: isOutdated},
		"its old pod does not terminate": {
			spec:   webSelector + "strategy: {type: Recreate}",
			status: currentGeneration + "terminatingReplicas: 1",
			want:   notReady("0 of 1 pods are up to date" + podsHint),
		},
		"it is not scaled down": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 2, updatedReplicas: 2, availableReplicas: 1",
			want:   notReady("it has 2 pods instead of 1" + podsHint),
		},
		"it is not scaled to zero": {
			spec:   webSelector + "replicas: 0",
			status: currentGeneration + "replicas: 1",
			want:   notReady("it has 1 pods instead of 0" + podsHint),
		},
		"its old pod is not removed": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 2, updatedReplicas: 1, availableReplicas: 2",
			want:   notReady("it has 2 pods instead of 1" + podsHint),
		},
		"its pods are refused": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 1, availableReplicas: 1, " + conditionsYAML(podsRefused),
			want:   notReady(quotaMessage),
		},
		"its ReplicaSet is refused, which leaves the old observedGeneration": {
			spec: webSelector,
			status: "observedGeneration: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1, " +
				conditionsYAML("Progressing=False, reason: ReplicaSetCreateError, message: Failed to create new replica set"),
			want: notReady("Failed to create new replica set"),
		},
		"it is paused": {
			spec:   webSelector + "paused: true",
			status: currentGeneration + "replicas: 1, availableReplicas: 1",
			want:   notReady("0 of 1 pods are up to date, and the rollout is paused"),
		},
	})
}

func TestStuckReplicaSet(t *testing.T) {
	checkReadiness(t, replicaSetKind, "shop", readinessCases{
		"a pod is unhealthy": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 1",
			want:   notReady("0 of 1 pods are available" + podsHint),
		},
		"its pods are refused": {
			spec:   webSelector,
			status: currentGeneration + conditionsYAML(podsRefused),
			want:   notReady(quotaMessage),
		},
	})
}

// These kinds report a refused pod only in events, so their messages point to those.
func TestStuckStatefulSetOrDaemonSet(t *testing.T) {
	checkReadiness(t, statefulSetKind, "shop", readinessCases{
		"its pod or its PVC is refused": {
			spec:   webSelector,
			status: currentGeneration,
			want:   notReady("0 of 1 pods are up to date" + eventsHint),
		},
		"its pod is unhealthy": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 1, updatedReplicas: 1",
			want:   notReady("0 of 1 pods are available" + eventsHint),
		},
		"a pod of an earlier template is unhealthy": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 1",
			want: notReady("0 of 1 pods are up to date; Kubernetes does not update a pod that is not ready, " +
				"so delete such a pod once its template is correct" + eventsHint),
		},
		"a pod does not terminate": {
			spec:   webSelector,
			status: currentGeneration + "replicas: 2, updatedReplicas: 2, availableReplicas: 1",
			want:   notReady("it has 2 pods instead of 1" + eventsHint),
		},
	})
	checkReadiness(t, daemonSetKind, "shop", readinessCases{
		"its pods are refused": {
			spec:   webSelector,
			status: currentGeneration + "desiredNumberScheduled: 2",
			want:   notReady("0 of 2 pods are up to date" + eventsHint),
		},
		"a pod is unhealthy, or its node is down": {
			spec:   webSelector,
			status: currentGeneration + "desiredNumberScheduled: 2, updatedNumberScheduled: 2, numberAvailable: 1",
			want:   notReady("1 of 2 pods are available" + eventsHint),
		},
	})
}

// The hint selects a Job's pods by its name, which is easier to read than the generated selector.
func TestStuckJob(t *testing.T) {
	const (
		uidSelector  = "selector: {matchLabels: {batch.kubernetes.io/controller-uid: 0b6f3c1e}}, "
		describePods = "kubectl describe pods -n shop -l batch.kubernetes.io/job-name=web"
		limitMessage = "Job has reached the specified backoff limit"
	)
	limitReached := conditionsYAML("Failed=True, reason: BackoffLimitExceeded, message: " + limitMessage)
	stillRunning := notReady("it is still running; if that lasts, look at its events, and run: " + describePods)
	checkReadiness(t, jobKind, "shop", readinessCases{
		"its pod is refused": {
			spec: uidSelector,
			want: notReady("it has no pods yet; if that lasts, its events say why"),
		},
		"its pod is unhealthy":      {spec: uidSelector, status: "active: 1, ready: 0", want: stillRunning},
		"its second pod is refused": {spec: uidSelector, status: "failed: 1", want: stillRunning},
		"a pod with the user's labels is unhealthy": {
			spec:   webSelector + "manualSelector: true",
			status: "active: 1",
			want:   notReady("it is still running" + eventsHint),
		},
		"it is suspended": {spec: uidSelector + "suspend: true", want: notReady("it is suspended")},
		"its pods have failed": {
			spec:   uidSelector + "template: {spec: {restartPolicy: Never}}",
			status: "failed: 7, " + limitReached,
			want:   hasFailed(limitMessage + "; to see why, run: " + describePods),
		},
		"its pod has failed, and is removed": {
			spec:   uidSelector + "template: {spec: {restartPolicy: OnFailure}}",
			status: "failed: 1, " + limitReached,
			want:   hasFailed(limitMessage + "; to keep the failed pods and their logs, use restartPolicy Never"),
		},
		"its deadline has passed": {
			spec: uidSelector,
			status: "failed: 1, " +
				conditionsYAML("Failed=True, reason: DeadlineExceeded, message: Job was active too long"),
			want: hasFailed("Job was active too long"),
		},
	})
}

const podHint = "; to see why, run: kubectl describe pod web -n shop"

func TestStuckPod(t *testing.T) {
	const noNodeFits = "0/3 nodes are available: 3 Insufficient cpu."
	unready := conditionsYAML("PodScheduled=True",
		`Ready=False, reason: ContainersNotReady, message: "containers with unready status: [main]"`)
	checkReadiness(t, podKind, "shop", readinessCases{
		"it fits on no node": {
			status: "phase: Pending, " +
				conditionsYAML("PodScheduled=False, reason: Unschedulable, message: '"+noNodeFits+"'"),
			want: notReady(noNodeFits),
		},
		"its scheduler does not exist": {
			spec:   "schedulerName: other",
			status: "phase: Pending",
			want:   notReady("the condition Ready is missing" + podHint),
		},
		"its image is missing": {
			status: unready + `, phase: Pending, containerStatuses: [
				{name: main, state: {waiting: {reason: ImagePullBackOff, message: Back-off pulling image}}}]`,
			want: notReady("the container main waits: ImagePullBackOff" + podHint),
		},
		"its volume is not mounted": {
			status: unready + `, phase: Pending,
				containerStatuses: [{name: main, state: {waiting: {reason: ContainerCreating}}}]`,
			want: notReady("the container main waits: ContainerCreating" + podHint),
		},
		"its init container crashes": {
			status: unready + `, phase: Pending,
				initContainerStatuses: [{name: setup, state: {waiting: {reason: CrashLoopBackOff}}}],
				containerStatuses: [{name: main, state: {waiting: {reason: PodInitializing}}}]`,
			want: notReady("the container setup waits: CrashLoopBackOff" + podHint),
		},
		"its probe fails": {
			status: unready + ", phase: Running, containerStatuses: [{name: main, state: {running: {}}}]",
			want:   notReady("containers with unready status: [main]" + podHint),
		},
		"its node is down": {
			status: "phase: Running, " + conditionsYAML("Ready=False"),
			want:   notReady("the condition Ready is False" + podHint),
		},
	})
}

// A Pod that has ended never starts again. It is ready only if it was meant to run once.
func TestPodThatHasEnded(t *testing.T) {
	const deleteHint = "; Kubernetes does not start it again, so delete the Pod to get a new one"
	const shutdown = "Pod was terminated in response to imminent node shutdown"
	succeeded := "phase: Succeeded, " + conditionsYAML("Ready=False, reason: PodCompleted")
	checkReadiness(t, podKind, "shop", readinessCases{
		"Never":     {spec: "restartPolicy: Never", status: currentGeneration + succeeded, want: isReady},
		"OnFailure": {spec: "restartPolicy: OnFailure", status: currentGeneration + succeeded, want: isReady},
		"its only run has failed": {
			spec:   "restartPolicy: Never",
			status: "phase: Failed",
			want:   hasFailed("a container has ended with an error" + podHint),
		},
		"it was evicted": {
			spec:   "restartPolicy: Always",
			status: "phase: Failed, reason: Evicted, message: 'The node was low on memory. '",
			want:   hasFailed("The node was low on memory" + deleteHint),
		},
		"its node has shut down": {
			spec:   "restartPolicy: Always",
			status: succeeded + ", reason: Terminated, message: " + shutdown + ".",
			want:   hasFailed(shutdown + deleteHint),
		},
		"it was stopped without a message": {
			spec:   "restartPolicy: Always",
			status: succeeded,
			want:   hasFailed("its containers were stopped" + deleteHint),
		},
		"it was stopped, and then got another image": {
			spec:   "restartPolicy: Always",
			status: "observedGeneration: 1, phase: Succeeded",
			want:   hasFailed("its containers were stopped" + deleteHint),
		},
		"it was complete, and then got another image": {
			spec:   "restartPolicy: Never",
			status: "observedGeneration: 1, phase: Succeeded",
			want:   notReady("it has ended before the last change" + deleteHint),
		},
	})
}

func TestStuckObjectWithoutPods(t *testing.T) {
	checkReadiness(t, pvcKind, "shop", readinessCases{
		"its volume was deleted": {status: "phase: Lost", want: hasFailed("its volume is lost")},
	})
	checkReadiness(t, serviceKind, "shop", readinessCases{
		"it gets no load balancer": {
			spec:   "type: LoadBalancer, selector: {app: web}",
			status: "loadBalancer: {}",
			want: notReady("its load balancer has no address; if that lasts, look at its events, " +
				"and check that the cluster provides load balancers"),
		},
	})
	checkReadiness(t, crdKind, "shop", readinessCases{
		"another CRD has its name": {
			status: conditionsYAML(
				`NamesAccepted=False, reason: KindConflict, message: '"Site" is already in use'`,
				"Established=False, reason: NotAccepted, message: not all names are accepted"),
			want: hasFailed(`"Site" is already in use`),
		},
	})
}

func TestStuckDeletionSaysWhereToLook(t *testing.T) {
	pvc := objectAtGeneration2(t, pvcKind, "", "phase: Bound")
	pvc.SetDeletionTimestamp(new(metav1.Now()))

	err := keep.Ready(pvc)

	keeptest.WantError(t, err, "PersistentVolumeClaim web is being deleted; if that lasts, look at its finalizers")
}

// People paste the command into a shell, so a selector is quoted, or left out if it is invalid.
func TestSelectorInACommandIsOneWordForAShell(t *testing.T) {
	const status = currentGeneration + "replicas: 1, updatedReplicas: 1"
	for selector, wantFlag := range map[string]string{
		"matchLabels: {tier: a, app.kubernetes.io/name: web}":           " -l app.kubernetes.io/name=web,tier=a",
		"matchExpressions: [{key: tier, operator: In, values: [b, a]}]": " -l 'tier in (a,b)'",
		"matchExpressions: [{key: canary, operator: DoesNotExist}]":     " -l '!canary'",
		`matchLabels: {app: "it's not a valid label value"}`:            "",
	} {
		deployment := objectAtGeneration2(t, deploymentKind, "selector: {"+selector+"}", status)

		_, command, _ := strings.Cut(readinessOf(deployment).cause, "run: ")

		expect.Equal(t, selector, command, "kubectl describe pods -n shop"+wantFlag)
	}
}

// Each new message costs a write of the owner's status. A rollout may have one for each new pod,
// and one for the end of the last old pod. With several pods, the start has a message of its own.
func TestHealthyRolloutHasOneMessageForEachStep(t *testing.T) {
	type podCounts struct{ all, updated, available int32 }
	tests := []struct {
		replicas    int32
		maxMessages int
		rollout     []podCounts
	}{
		{replicas: 1, maxMessages: 2, rollout: []podCounts{{1, 0, 1}, {2, 1, 1}, {2, 1, 2}}},
		{replicas: 3, maxMessages: 5, rollout: []podCounts{
			{3, 0, 3},
			{4, 1, 3}, {4, 1, 4}, {3, 1, 3}, // a new pod starts, becomes available, and an old one ends
			{4, 2, 3}, {4, 2, 4}, {3, 2, 3},
			{4, 3, 3}, {4, 3, 4},
		}},
	}
	for _, tc := range tests {
		deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}}
		deployment.Spec.Replicas = &tc.replicas

		var messages []readiness
		for _, pods := range tc.rollout {
			deployment.Status = appsv1.DeploymentStatus{
				Replicas: pods.all, UpdatedReplicas: pods.updated, AvailableReplicas: pods.available,
			}
			messages = append(messages, readinessOf(deployment))
		}

		messages = slices.Compact(messages)
		if len(messages) > tc.maxMessages {
			t.Errorf("%d replicas: got the messages %q, want at most %d", tc.replicas, messages, tc.maxMessages)
		}
	}
}
