// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// fixture is the environment of one case: a namespace of its own, on a server with one of the two controllers.
type fixture struct {
	*testing.T
	namespace       string
	live            client.Client
	counter         *requestCounter // the requests of the controller
	markerNamespace string          // the namespace of a ReplicaSet that shows which events the controller has seen
	podsUnseen      bool            // whether the controller may not have seen all pods
}

// newFixture creates a namespace in which pods can be created. Its ReplicaSets are deleted when the test ends.
func newFixture(t *testing.T, namespace, markerNamespace string, live client.Client, counter *requestCounter) *fixture {
	t.Helper()
	f := &fixture{T: t, namespace: namespace, live: live, counter: counter, markerNamespace: markerNamespace}
	f.createNamespace(namespace)
	t.Cleanup(func() {
		// Without ReplicaSets, neither controller has work in this namespace later.
		if err := live.DeleteAllOf(context.Background(), &appsv1.ReplicaSet{}, client.InNamespace(namespace), background); err != nil {
			t.Error(err)
		}
	})
	return f
}

// createNamespace creates a namespace and its default service account, which pods need and a stock server does not create.
func (f *fixture) createNamespace(name string) {
	f.Helper()
	f.create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: "default"}}
	if err := client.IgnoreAlreadyExists(f.live.Create(f.Context(), account)); err != nil {
		f.Fatal(err)
	}
}

// create creates an object.
func (f *fixture) create(obj client.Object) {
	f.Helper()
	if err := f.live.Create(f.Context(), obj); err != nil {
		f.Fatal(err)
	}
}

// app returns the labels of most pods.
func app(value string) map[string]string { return map[string]string{"app": value} }

var containers = []corev1.Container{{Name: "c", Image: "example.com/c:1"}}

// replicaSet creates a ReplicaSet with n replicas and the selector app=web.
func (f *fixture) replicaSet(name string, n int32, change ...func(*appsv1.ReplicaSet)) *appsv1.ReplicaSet {
	f.Helper()
	rs := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: ptr.To(n),
			Selector: &metav1.LabelSelector{MatchLabels: app("web")},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: app("web")}, Spec: corev1.PodSpec{Containers: containers}},
		},
	}
	for _, c := range change {
		c(rs)
	}
	f.awaitPodsSeen()
	f.create(rs)
	return rs
}

// awaitPodsSeen waits until the controller has seen all pods created so far. It watches ReplicaSets and pods separately, so it
// could otherwise see a new ReplicaSet first and not find the existing orphans.
func (f *fixture) awaitPodsSeen() {
	f.Helper()
	if !f.podsUnseen {
		return
	}
	f.podsUnseen = false
	// The ReplicaSet in the marker namespace has no replicas. It adopts and deletes this pod after the controller has seen all
	// earlier pods.
	last := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.markerNamespace, GenerateName: "last-", Labels: app("web")},
		Spec:       corev1.PodSpec{Containers: containers},
	}
	f.create(last)
	f.awaitDeleted(last)
}

// filledReplicaSet creates a ReplicaSet and waits until it has its pods.
func (f *fixture) filledReplicaSet(name string, n int32, change ...func(*appsv1.ReplicaSet)) *appsv1.ReplicaSet {
	f.Helper()
	rs := f.replicaSet(name, n, change...)
	f.awaitReplicas(rs, int(n))
	return rs
}

// pod creates a pod with the label app=web and the given changes, which may include its status.
func (f *fixture) pod(name string, change ...func(*corev1.Pod)) *corev1.Pod {
	f.Helper()
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name, Labels: app("web")},
		Spec:       corev1.PodSpec{Containers: slices.Clone(containers)},
	}
	for _, c := range change {
		c(pod)
	}
	status := pod.Status
	f.create(pod)
	f.podsUnseen = true
	if status.Phase != "" {
		pod.Status = status
		f.writeStatus(pod)
	}
	return pod
}

// writeStatus writes the status of a pod, like a kubelet.
func (f *fixture) writeStatus(pod *corev1.Pod) {
	f.Helper()
	if err := f.live.Status().Update(f.Context(), pod); err != nil {
		f.Fatal(err)
	}
}

// changeStatus changes the status of a pod.
func (f *fixture) changeStatus(pod *corev1.Pod, change ...func(*corev1.Pod)) {
	f.Helper()
	f.get(pod)
	for _, c := range change {
		c(pod)
	}
	f.writeStatus(pod)
}

// Changes to a pod.
func labelled(value string) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Labels = app(value) } }
func onNode(node string) func(*corev1.Pod)    { return func(p *corev1.Pod) { p.Spec.NodeName = node } }
func deletionCost(n string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Annotations = map[string]string{corev1.PodDeletionCost: n} }
}
func inPhase(phase corev1.PodPhase) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Status.Phase = phase }
}
func finalized(p *corev1.Pod) { p.Finalizers = []string{"example.com/hold"} }

// readySince makes a pod running and ready since some time.
func readySince(d time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Status.Phase = corev1.PodRunning
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(time.Now().Add(-d))}}
	}
}

func notReady(p *corev1.Pod) {
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}
}

func restarted(n int32) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", RestartCount: n}}
	}
}

// ownedBy adds an owner, as the controller or not.
func ownedBy(kind, apiVersion string, owner client.Object, isController bool) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.OwnerReferences = append(p.OwnerReferences, metav1.OwnerReference{APIVersion: apiVersion, Kind: kind, Name: owner.GetName(), UID: owner.GetUID(), Controller: ptr.To(isController)})
	}
}

// merge applies a merge patch.
func (f *fixture) merge(obj client.Object, patch string, args ...any) {
	f.Helper()
	if err := f.live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, patch, args...))); err != nil {
		f.Fatal(err)
	}
}

// mergeStatus applies a merge patch to the status.
func (f *fixture) mergeStatus(obj client.Object, patch string, args ...any) {
	f.Helper()
	if err := f.live.Status().Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, patch, args...))); err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) scale(rs *appsv1.ReplicaSet, n int) {
	f.Helper()
	f.merge(rs, `{"spec":{"replicas":%d}}`, n)
}

// get reads an object again.
func (f *fixture) get(obj client.Object) {
	f.Helper()
	if err := f.live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
		f.Fatal(err)
	}
}

// exists reports whether this object, with this UID, exists and is not terminating.
func (f *fixture) exists(obj client.Object) bool {
	f.Helper()
	now := obj.DeepCopyObject().(client.Object)
	err := f.live.Get(f.Context(), client.ObjectKeyFromObject(obj), now)
	if client.IgnoreNotFound(err) != nil {
		f.Fatal(err)
	}
	return err == nil && now.GetUID() == obj.GetUID() && now.GetDeletionTimestamp() == nil
}

// delete deletes an object.
func (f *fixture) delete(obj client.Object, opts ...client.DeleteOption) {
	f.Helper()
	if err := f.live.Delete(f.Context(), obj, opts...); err != nil {
		f.Fatal(err)
	}
}

// immediately deletes a pod without a grace period.
const immediately = client.GracePeriodSeconds(0)

// background lets the garbage collector delete the dependents.
const background = client.PropagationPolicy(metav1.DeletePropagationBackground)

// removeFinalizers removes all finalizers.
func (f *fixture) removeFinalizers(obj client.Object) {
	f.Helper()
	f.merge(obj, `{"metadata":{"finalizers":null}}`)
}

// pods returns all pods of the namespace.
func (f *fixture) pods() []corev1.Pod {
	f.Helper()
	var list corev1.PodList
	if err := f.live.List(f.Context(), &list, client.InNamespace(f.namespace)); err != nil {
		f.Fatal(err)
	}
	return list.Items
}

// podsOf returns the pods that rs controls, without finished and terminating ones.
func (f *fixture) podsOf(rs *appsv1.ReplicaSet) []corev1.Pod {
	f.Helper()
	return slices.DeleteFunc(f.pods(), func(p corev1.Pod) bool {
		return !metav1.IsControlledBy(&p, rs) || p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
	})
}

func names(pods []corev1.Pod) []string {
	var all []string
	for _, p := range pods {
		all = append(all, p.Name)
	}
	slices.Sort(all)
	return all
}

// status reads the status of rs.
func (f *fixture) status(rs *appsv1.ReplicaSet) appsv1.ReplicaSetStatus {
	f.Helper()
	f.get(rs)
	return rs.Status
}

// eventually waits until check returns nil.
func (f *fixture) eventually(check func() error) {
	f.Helper()
	deadline := time.Now().Add(timeout)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			f.Fatalf("after %v: %v", timeout, err)
		}
		time.Sleep(pollInterval) // the server is another process, so there is nothing to wait for
	}
}

// eventuallyStable waits until check returns nil for some time. A controller may pass an expected state on its way to another one.
func (f *fixture) eventuallyStable(check func() error) {
	f.Helper()
	for deadline := time.Now().Add(timeout); ; {
		f.eventually(check)
		var err error
		for until := time.Now().Add(stableTime); err == nil && time.Now().Before(until); time.Sleep(pollInterval) {
			err = check()
		}
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			f.Fatalf("the expected state did not last: %v", err)
		}
	}
}

// consistently checks that check returns nil for some time.
func (f *fixture) consistently(check func() error) {
	f.Helper()
	for until := time.Now().Add(stableTime); time.Now().Before(until); time.Sleep(pollInterval) {
		if err := check(); err != nil {
			f.Fatalf("the expected state did not last: %v", err)
		}
	}
}

// awaitReplicas waits until rs has n pods and reports them in its status. The numbers may change afterwards.
func (f *fixture) awaitReplicas(rs *appsv1.ReplicaSet, n int) {
	f.Helper()
	f.eventually(func() error { return f.checkReplicas(rs, n) })
}

// expectReplicas waits until rs has n pods and reports them in its status, and checks that this state lasts.
func (f *fixture) expectReplicas(rs *appsv1.ReplicaSet, n int) {
	f.Helper()
	f.eventuallyStable(func() error { return f.checkReplicas(rs, n) })
}

func (f *fixture) checkReplicas(rs *appsv1.ReplicaSet, n int) error {
	f.Helper()
	pods, status := f.podsOf(rs), f.status(rs)
	var errs []error
	if len(pods) != n {
		errs = append(errs, fmt.Errorf("%s has the pods %v, want %d", rs.Name, names(pods), n))
	}
	if int(status.Replicas) != n {
		errs = append(errs, fmt.Errorf("status.replicas is %d, want %d", status.Replicas, n))
	}
	if status.ObservedGeneration != rs.Generation {
		errs = append(errs, fmt.Errorf("status.observedGeneration is %d, want %d", status.ObservedGeneration, rs.Generation))
	}
	return errors.Join(errs...)
}

// expectPods waits until rs has exactly the named pods.
func (f *fixture) expectPods(rs *appsv1.ReplicaSet, want ...string) {
	f.Helper()
	slices.Sort(want)
	f.eventuallyStable(func() error {
		if got := names(f.podsOf(rs)); !slices.Equal(got, want) {
			return fmt.Errorf("%s has the pods %v, want %v", rs.Name, got, want)
		}
		return nil
	})
}

// expectUnchanged checks that the pod does not change for some time.
func (f *fixture) expectUnchanged(pod *corev1.Pod) {
	f.Helper()
	f.get(pod)
	version := pod.ResourceVersion
	f.consistently(func() error {
		if f.get(pod); pod.ResourceVersion != version {
			return fmt.Errorf("pod %s was changed: %+v", pod.Name, pod.ObjectMeta)
		}
		return nil
	})
}

// expectStatus waits until the status has these numbers. It ignores a number if the expected one is -1.
func (f *fixture) expectStatus(rs *appsv1.ReplicaSet, replicas, labelled, ready, available, terminating int32) {
	f.Helper()
	want := []int32{replicas, labelled, ready, available, terminating}
	f.eventuallyStable(func() error {
		s := f.status(rs)
		got := []int32{s.Replicas, s.FullyLabeledReplicas, s.ReadyReplicas, s.AvailableReplicas, ptr.Deref(s.TerminatingReplicas, 0)}
		for i := range want {
			if want[i] >= 0 && want[i] != got[i] {
				return fmt.Errorf("replicas, labelled, ready, available, terminating are %v, want %v", got, want)
			}
		}
		return nil
	})
}

// failure returns the reason and message of the ReplicaFailure condition, or empty strings.
func (f *fixture) failure(rs *appsv1.ReplicaSet) (reason, message string) {
	f.Helper()
	for _, c := range f.status(rs).Conditions {
		if c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue {
			return c.Reason, c.Message
		}
	}
	return "", ""
}

// expectFailure waits for the ReplicaFailure condition with a reason and parts of the message. If the reason is empty, it waits
// until there is no such condition.
func (f *fixture) expectFailure(rs *appsv1.ReplicaSet, reason string, says ...string) {
	f.Helper()
	f.eventually(func() error {
		got, message := f.failure(rs)
		for _, s := range says {
			if !strings.Contains(message, s) {
				return fmt.Errorf("the condition %s has the message %q, want %q in it", got, message, s)
			}
		}
		if got != reason || strings.Contains(message, "\n") {
			return fmt.Errorf("the condition has the reason %q and the message %q, want the reason %q and one line", got, message, reason)
		}
		return nil
	})
}

// expectEvent waits for an event about rs whose message contains text.
func (f *fixture) expectEvent(rs *appsv1.ReplicaSet, eventType, reason, text string) {
	f.Helper()
	f.eventually(func() error {
		var list corev1.EventList
		if err := f.live.List(f.Context(), &list, client.InNamespace(f.namespace)); err != nil {
			return err
		}
		said := map[string]bool{}
		for _, e := range list.Items {
			if e.InvolvedObject.UID != rs.UID {
				continue
			}
			if e.Type == eventType && e.Reason == reason && strings.Contains(e.Message, text) {
				return nil
			}
			said[e.Type+" "+e.Reason+" "+e.Message] = true
		}
		return fmt.Errorf("no event %s %s %q among %q", eventType, reason, text, slices.Sorted(maps.Keys(said)))
	})
}

// requests returns how many requests for a resource the controller has sent to the namespace, either the refused ones or the
// others.
func (f *fixture) requests(method, resource string, refused bool) int {
	return f.counter.sum(func(c request) bool {
		return c == request{namespace: f.namespace, method: method, resource: resource, refused: refused}
	})
}

// writes returns how many objects other than events the controller has written to the namespace.
func (f *fixture) writes() int {
	return f.counter.sum(func(c request) bool {
		return c.namespace == f.namespace && c.method != "GET" && c.resource != "events"
	})
}

// isRefused reports whether the server refused a request.
func isRefused(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) }
