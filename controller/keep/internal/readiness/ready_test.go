// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// These tests cover the rules of keep.Ready for each kind. A case gives the spec and the status, as
// YAML, of an object named "web" at generation 2. An unset spec.replicas means 1.

// Without a namespace and a selector, the hints in the messages have no -n and no -l.
const (
	noNamespace    = ""
	bareHint       = "; to see why, run: kubectl describe pods"
	bareEventsHint = "; if that lasts, look at its events, and run: kubectl describe pods"
)

const twoPodsAvailable = currentGeneration + "replicas: 2, availableReplicas: 2, "

// A Deployment is ready when all pods are updated and available, and fails at its progress
// deadline.
func TestReadyDeployment(t *testing.T) {
	const pastDeadline = "Progressing=False, reason: ProgressDeadlineExceeded"
	const overQuota = "ReplicaFailure=True, message: exceeded quota"
	checkReadiness(t, deploymentKind, noNamespace, readinessCases{
		"rolled out":     {spec: "replicas: 2", status: twoPodsAvailable + "updatedReplicas: 2", want: isReady},
		"scaled to zero": {spec: "replicas: 0", status: currentGeneration, want: isReady},
		"no status yet":  {spec: "replicas: 0", want: isOutdated},
		"only the old pod is available": {
			status: currentGeneration + "replicas: 2, updatedReplicas: 1, availableReplicas: 1",
			want:   notReady("its new pods are not available" + bareHint),
		},
		"no pod is available": {
			status: currentGeneration + "replicas: 1, updatedReplicas: 1",
			want:   notReady("0 of 1 pods are available" + bareHint),
		},
		"paused": {
			spec:   "replicas: 2, paused: true",
			status: twoPodsAvailable,
			want:   notReady("0 of 2 pods are up to date, and the rollout is paused"),
		},
		"over quota": {status: currentGeneration + conditionsYAML(overQuota), want: notReady("exceeded quota")},
		"over quota, past the deadline": {
			status: currentGeneration + conditionsYAML(overQuota, pastDeadline),
			want:   hasFailed("exceeded quota, and the rollout has exceeded its deadline"),
		},
		"an earlier generation was past the deadline": {
			status: "observedGeneration: 1, " + conditionsYAML(pastDeadline),
			want:   isOutdated,
		},
		"failures do not matter if no pod is needed": {
			spec:   "replicas: 0, paused: true",
			status: currentGeneration + conditionsYAML(overQuota, pastDeadline),
			want:   isReady,
		},
	})
}

func TestReadyReplicaSet(t *testing.T) {
	checkReadiness(t, replicaSetKind, noNamespace, readinessCases{
		"all pods available": {spec: "replicas: 2", status: twoPodsAvailable, want: isReady},
		"one pod missing": {
			spec:   "replicas: 3",
			status: twoPodsAvailable,
			want:   notReady("2 of 3 pods are available" + bareHint),
		},
	})
}

// Pods that a partition or OnDelete holds back need not be up to date.
func TestReadyStatefulSet(t *testing.T) {
	checkReadiness(t, statefulSetKind, noNamespace, readinessCases{
		"half updated": {
			spec:   "replicas: 2",
			status: twoPodsAvailable + "updatedReplicas: 1",
			want:   notReady("1 of 2 pods are up to date" + bareEventsHint),
		},
		"updated up to the partition": {
			spec:   "replicas: 2, updateStrategy: {rollingUpdate: {partition: 1}}",
			status: twoPodsAvailable + "updatedReplicas: 1",
			want:   isReady,
		},
		"OnDelete": {spec: "replicas: 2, updateStrategy: {type: OnDelete}", status: twoPodsAvailable, want: isReady},
		"no pods": {
			spec:   "replicas: 2",
			status: currentGeneration,
			want:   notReady("0 of 2 pods are up to date" + bareEventsHint),
		},
		"an unready old pod blocks the update": {
			status: currentGeneration + "replicas: 1",
			want: notReady("0 of 1 pods are up to date; Kubernetes does not update a pod that is not ready, " +
				"so delete such a pod once its template is correct" + bareEventsHint),
		},
		"an unready old pod does not block Recreate": {
			spec:   "updateStrategy: {type: Recreate}",
			status: currentGeneration + "replicas: 1",
			want:   notReady("0 of 1 pods are up to date" + bareEventsHint),
		},
		"an unready old pod does not block Parallel": {
			spec:   "podManagementPolicy: Parallel",
			status: currentGeneration + "replicas: 1",
			want:   notReady("0 of 1 pods are up to date" + bareEventsHint),
		},
		"updated, but not available": {
			status: currentGeneration + "replicas: 1, updatedReplicas: 1",
			want:   notReady("0 of 1 pods are available" + bareEventsHint),
		},
	})
}

func TestReadyDaemonSet(t *testing.T) {
	checkReadiness(t, daemonSetKind, noNamespace, readinessCases{
		"no matching nodes": {status: currentGeneration, want: isReady},
		"only old pods": {
			status: currentGeneration + "desiredNumberScheduled: 2, numberAvailable: 2",
			want:   notReady("0 of 2 pods are up to date" + bareEventsHint),
		},
		"OnDelete still needs available pods": {
			spec:   "updateStrategy: {type: OnDelete}",
			status: currentGeneration + "desiredNumberScheduled: 2",
			want:   notReady("0 of 2 pods are available" + bareEventsHint),
		},
	})
}

// Only the conditions Complete and Failed end the wait for a Job, and not its pod counts.
func TestReadyJob(t *testing.T) {
	const jobSelector = " -l batch.kubernetes.io/job-name=web"
	stillRunning := notReady("it is still running" + bareEventsHint + jobSelector)
	checkReadiness(t, jobKind, noNamespace, readinessCases{
		"no pods":         {want: notReady("it has no pods yet; if that lasts, its events say why")},
		"suspended":       {spec: "suspend: true", want: notReady("it is suspended")},
		"an active pod":   {status: "active: 1", want: stillRunning},
		"a failed pod":    {status: "failed: 1", want: stillRunning},
		"a succeeded pod": {status: "succeeded: 1", want: stillRunning},
		"complete":        {status: conditionsYAML("Complete=True"), want: isReady},
		"about to fail": {
			status: conditionsYAML("FailureTarget=True, reason: DeadlineExceeded"),
			want:   notReady("it is about to fail: DeadlineExceeded"),
		},
		"failed": {
			status: conditionsYAML("Failed=True, reason: BackoffLimitExceeded"),
			want:   hasFailed("BackoffLimitExceeded" + bareHint + jobSelector),
		},
	})
}

// A Pod with "restartPolicy: Always" has failed if it has succeeded, because it was stopped, for
// example by a node shutdown, and will not start again.
func TestReadyPod(t *testing.T) {
	const hint = "; to see why, run: kubectl describe pod web"
	checkReadiness(t, podKind, noNamespace, readinessCases{
		"no status": {want: notReady("the condition Ready is missing" + hint)},
		"succeeded": {status: "phase: Succeeded", want: isReady},
		"failed":    {status: "phase: Failed", want: hasFailed("a container has ended with an error" + hint)},
		"evicted":   {status: "phase: Failed, message: evicted", want: hasFailed("evicted")},
		"Ready overrules a waiting container": {
			status: conditionsYAML("Ready=True") + ", containerStatuses: [{state: {waiting: {reason: Old}}}]",
			want:   isReady,
		},
		"unschedulable": {
			status: conditionsYAML("PodScheduled=False, message: no node fits"),
			want:   notReady("no node fits"),
		},
		"the second init container waits": {
			status: "initContainerStatuses: [{}, {name: b, state: {waiting: {reason: Init}}}]",
			want:   notReady("the container b waits: Init" + hint),
		},
		"a container waits": {
			status: "containerStatuses: [{name: a, state: {waiting: {reason: ErrImagePull}}}]",
			want:   notReady("the container a waits: ErrImagePull" + hint),
		},
	})
}

func TestReadyOtherBuiltInKinds(t *testing.T) {
	checkReadiness(t, "apps/v1 ControllerRevision", noNamespace, readinessCases{
		"not a workload, despite its group": {want: isReady},
	})
	checkReadiness(t, pvcKind, noNamespace, readinessCases{
		"pending": {status: "phase: Pending", want: isReady}, // binding may wait for its first pod
		"lost":    {status: "phase: Lost", want: hasFailed("its volume is lost")},
	})
	checkReadiness(t, serviceKind, noNamespace, readinessCases{
		"ClusterIP": {want: isReady},
		"LoadBalancer with an address": {
			spec: "type: LoadBalancer", status: "loadBalancer: {ingress: [{hostname: a}]}", want: isReady,
		},
		"LoadBalancer without an address": {
			spec: "type: LoadBalancer", status: "loadBalancer: {}",
			want: notReady("its load balancer has no address; if that lasts, look at its events, " +
				"and check that the cluster provides load balancers"),
		},
	})
	checkReadiness(t, crdKind, noNamespace, readinessCases{
		"no status":   {want: notReady("the condition Established is missing")},
		"established": {status: conditionsYAML("Established=True"), want: isReady},
		"name taken":  {status: conditionsYAML("NamesAccepted=False, message: in use"), want: hasFailed("in use")},
	})
}

// A custom resource is judged by its conditions, even if its kind is named like a built-in one.
func TestReadyCustomResource(t *testing.T) {
	checkReadiness(t, "example.com/v1 Site", noNamespace, readinessCases{
		"Ready": {status: conditionsYAML("Ready=True"), want: isReady},
	})
	checkReadiness(t, "example.com/v1 Deployment", noNamespace, readinessCases{
		"no status":      {want: notReady("no controller has reported on it yet; " + adviceOfNoStatus)},
		"never observed": {status: "observedGeneration: -1", want: isOutdated},
		"old Available":  {status: conditionsYAML("Available=True, observedGeneration: 1"), want: isOutdated},
		"old Ready":      {status: conditionsYAML("Ready=True, observedGeneration: 1"), want: isOutdated},
		"not Ready":      {status: conditionsYAML("Ready=False, message: issuing"), want: notReady("issuing")},
		"Ready, but Reconciling": {
			status: conditionsYAML("Ready=True", "Reconciling=True, reason: Busy"),
			want:   notReady("Busy"),
		},
		"well-known fields with other types": {
			spec:   "replicas: many",
			status: "observedGeneration: 7f9c, phase: 3, " + conditionsYAML("Ready=True"),
			want:   isReady,
		},
		"Available stands in for Ready": {
			status: conditionsYAML("Available=Unknown"),
			want:   notReady("the condition Available is Unknown"),
		},
		"Stalled": {
			status: conditionsYAML("Ready=False", "Stalled=True, message: no issuer"),
			want:   hasFailed("no issuer"),
		},
	})
}

// Given several objects, Ready reports a failed one, or else the first that is not ready.
func TestReadyOfSeveral(t *testing.T) {
	stored := metav1.ObjectMeta{Name: "x", ResourceVersion: "1"}
	terminating := stored
	terminating.DeletionTimestamp = new(metav1.Now())
	readySecret := &corev1.Secret{ObjectMeta: stored}
	terminatingSecret := &corev1.Secret{ObjectMeta: terminating}
	unapplied := &appsv1.Deployment{}
	unreadySite := &keeptest.Site{ObjectMeta: stored}
	failedPod := &corev1.Pod{ObjectMeta: stored, Status: corev1.PodStatus{Phase: corev1.PodFailed}}
	terminatingFailedPod := &corev1.Pod{ObjectMeta: terminating, Status: failedPod.Status}

	keeptest.Must(t, keep.Ready())
	keeptest.Must(t, keep.Ready(keep.With(readySecret, keep.Once), &corev1.Namespace{ObjectMeta: stored}))

	// The first object that is not ready is reported.
	keeptest.WantError(t, keep.Ready(readySecret, unapplied, unreadySite), "it has not been applied")
	keeptest.WantError(t, keep.Ready(unreadySite, unapplied), "Site x is not ready: it has no conditions yet")
	keeptest.WantError(t, keep.Ready(unreadySite, terminatingSecret), "Site x is not ready")

	// A failure takes precedence over a wait.
	keeptest.WantError(t, keep.Ready(unapplied, failedPod), "Pod x has failed")
	keeptest.WantError(t, keep.Ready(terminatingSecret, failedPod), "Pod x has failed")

	// The status of a terminating object does not matter.
	keeptest.WantError(t, keep.Ready(terminatingSecret), "Secret x is being deleted")
	keeptest.WantError(t, keep.Ready(terminatingFailedPod), "Pod x is being deleted")

	// These arguments cannot be judged.
	keeptest.WantError(t, keep.Ready(keep.With(nil)), "an object is nil")
	keeptest.WantError(t, keep.Ready(&metav1.PartialObjectMetadata{ObjectMeta: stored}), "read the whole object")
}

const adviceOfNoStatus = "if its kind never gets a status, the operator must pass it with keep.NoStatus"

// siteWithStatus is a custom resource whose status has the Go type S.
type siteWithStatus[S any] struct {
	keeptest.Site
	Status S `json:"status"`
}

func TestOnlyAGoTypeWithConditionsWaitsForThem(t *testing.T) {
	type Pod struct{ siteWithStatus[string] } // must not be mistaken for corev1.Pod
	site := keeptest.Site{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}}
	withoutConditions := &siteWithStatus[phaseStatus]{Site: site}
	withoutConditions.Status.Phase = "Active"
	customPod := &Pod{siteWithStatus[string]{Site: site, Status: "active"}}
	withConditions := &siteWithStatus[*keeptest.SiteStatus]{Site: site}
	notEncodable := &siteWithStatus[func()]{Site: site}

	keeptest.Must(t, keep.Ready(withoutConditions))
	keeptest.WantError(t, keep.Ready(customPod), hasNoSign.cause)
	keeptest.WantError(t, keep.Ready(withConditions), "no conditions yet")
	keeptest.WantError(t, keep.Ready(notEncodable), "unsupported type")
}
