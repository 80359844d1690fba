// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// testCluster is a fake API server with one ReplicaSet.
type testCluster struct {
	*testing.T
	*ReplicaSet
	creates  int
	refuse   func(n int) error // returns the error for the n-th creation of a pod
	recorder []string
	mu       sync.Mutex
}

func (tc *testCluster) Eventf(_, _ runtime.Object, eventType, reason, _, note string, args ...any) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.recorder = append(tc.recorder, eventType+" "+reason+" "+fmt.Sprintf(note, args...))
}

func (tc *testCluster) AnnotatedEventf(regarding, related runtime.Object, _ map[string]string, eventType, reason, action, note string, args ...any) {
	tc.Eventf(regarding, related, eventType, reason, action, note, args...)
}

func newTestCluster(t *testing.T, objs ...client.Object) *testCluster {
	t.Helper()
	s := runtime.NewScheme()
	if err := errors.Join(appsv1.AddToScheme(s), corev1.AddToScheme(s)); err != nil {
		t.Fatal(err)
	}
	tc := &testCluster{T: t}
	c := fake.NewClientBuilder().WithScheme(s).WithObjects(objs...).WithStatusSubresource(&appsv1.ReplicaSet{}, &corev1.Pod{}).
		WithIndex(&corev1.Pod{}, ByController, Controller).WithServerBehaviour(fake.Identity).
		WithInterceptorFuncs(interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			if _, ok := obj.(*corev1.Pod); ok {
				tc.mu.Lock()
				tc.creates++
				n := tc.creates
				obj.SetUID(types.UID(fmt.Sprintf("new-%d", n)))
				tc.mu.Unlock()
				if tc.refuse != nil {
					if err := tc.refuse(n); err != nil {
						return err
					}
				}
			}
			return c.Create(ctx, obj, opts...)
		}}).Build()
	tc.ReplicaSet = &ReplicaSet{Client: c, Live: c, Scheme: s, Recorder: tc}
	return tc
}

func set(replicas int32, change ...func(*appsv1.ReplicaSet)) *appsv1.ReplicaSet {
	labels := map[string]string{"app": "web"}
	rs := &appsv1.ReplicaSet{
		Namespace:  "a",
		Name:       "web",
		UID:        "web-uid",
		Generation: 4,
		Spec: appsv1.ReplicaSetSpec{
			Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{Labels: labels},
		},
	}
	for _, c := range change {
		c(rs)
	}
	return rs
}

func pod(name string, change ...func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{Namespace: "a", Name: name, UID: types.UID(name), Labels: map[string]string{"app": "web"}}
	for _, c := range change {
		c(p)
	}
	return p
}

func ownedBy(uid string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: strings.TrimSuffix(uid, "-uid"), UID: types.UID(uid), Controller: new(true)}}
	}
}

func owned(p *corev1.Pod) { ownedBy("web-uid")(p) }
func beingDeleted(p *corev1.Pod) {
	p.DeletionTimestamp, p.Finalizers = &metav1.Time{Time: time.Now()}, []string{"example.com/f"}
}
func labelled(v string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.Labels = map[string]string{"app": v} }
}

func phase(ph corev1.PodPhase) func(*corev1.Pod) { return func(p *corev1.Pod) { p.Status.Phase = ph } }

func onNode(p *corev1.Pod) { p.Spec.NodeName = "n1" }

func readyFor(d time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.NodeName, p.Status.Phase = "n-"+p.Name, corev1.PodRunning
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(time.Now().Add(-d))}}
	}
}

// run reconciles once and returns the names of the pods that web controls afterwards, without those that are being deleted.
func (tc *testCluster) run() (mine []string, result ctrl.Result, err error) {
	tc.Helper()
	result, err = tc.Reconcile(tc.Context(), ctrl.Request{Namespace: "a", Name: "web"})
	var list corev1.PodList
	if err := tc.Client.List(tc.Context(), &list); err != nil {
		tc.Fatal(err)
	}
	for i := range list.Items {
		p := &list.Items[i]
		if o := metav1.GetControllerOf(p); o != nil && o.UID == "web-uid" && p.DeletionTimestamp == nil {
			mine = append(mine, p.Name)
		}
	}
	slices.Sort(mine)
	return mine, result, err
}

func (tc *testCluster) status() appsv1.ReplicaSetStatus {
	tc.Helper()
	var rs appsv1.ReplicaSet
	if err := tc.Client.Get(tc.Context(), client.ObjectKey{Namespace: "a", Name: "web"}, &rs); err != nil {
		tc.Fatal(err)
	}
	return rs.Status
}

// TestClaim checks which pods are adopted and released.
func TestClaim(t *testing.T) {
	dying := func(rs *appsv1.ReplicaSet) {
		rs.DeletionTimestamp, rs.Finalizers = &metav1.Time{Time: time.Now()}, []string{"foregroundDeletion"}
	}
	for name, c := range map[string]struct {
		set  *appsv1.ReplicaSet
		pods []client.Object
		want []string
	}{
		"orphan: adopted":                  {set(1), []client.Object{pod("o")}, []string{"o"}},
		"owned is kept":                    {set(1), []client.Object{pod("o", owned)}, []string{"o"}},
		"other labels: not adopted":        {set(0), []client.Object{pod("o", labelled("db"))}, nil},
		"owned, other labels: released":    {set(0), []client.Object{pod("o", owned, labelled("db"))}, nil},
		"another owner: not adopted":       {set(0), []client.Object{pod("o", ownedBy("db-uid"))}, nil},
		"deleted orphan: not adopted":      {set(0), []client.Object{pod("o", beingDeleted)}, nil},
		"finished orphan: not adopted":     {set(0), []client.Object{pod("o", phase(corev1.PodFailed))}, nil},
		"deleted set adopts nothing":       {set(1, dying), []client.Object{pod("o")}, nil},
		"deleted set releases nothing":     {set(1, dying), []client.Object{pod("o", owned, labelled("db"))}, []string{"o"}},
		"deleted set creates nothing":      {set(3, dying), nil, nil},
		"too many orphans: some deleted":   {set(1), []client.Object{pod("a", readyFor(time.Hour)), pod("b")}, []string{"a"}},
		"finished pods do not count":       {set(1), []client.Object{pod("o", owned, phase(corev1.PodSucceeded)), pod("p", owned)}, []string{"o", "p"}},
		"finished owned, other labels":     {set(0), []client.Object{pod("o", owned, phase(corev1.PodFailed), labelled("db"))}, []string{"o"}},
		"deleted pods do not count":        {set(1), []client.Object{pod("o", owned, beingDeleted), pod("p", owned)}, []string{"p"}},
		"replicas missing means one":       {set(0, func(rs *appsv1.ReplicaSet) { rs.Spec.Replicas = nil }), []client.Object{pod("a", owned), pod("b", owned, readyFor(time.Hour))}, []string{"b"}},
		"pod of an older set of that name": {set(0), []client.Object{pod("o", ownedBy("old-uid"))}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, append(c.pods, c.set)...)
			mine, _, err := tc.run()
			if err != nil || !slices.Equal(mine, c.want) {
				t.Errorf("it has %v, %v, want %v", mine, err, c.want)
			}
		})
	}
}

// TestReleasedPodIsUnchanged checks that a released pod loses nothing but its owner.
func TestReleasedPodIsUnchanged(t *testing.T) {
	tc := newTestCluster(t, set(1), pod("o", owned, labelled("db")))
	if mine, _, err := tc.run(); err != nil || len(mine) != 1 || mine[0] == "o" {
		t.Errorf("it has %v, %v, want one new pod", mine, err)
	}
	var p corev1.Pod
	if err := tc.Client.Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "o"}, &p); err != nil || len(p.OwnerReferences) != 0 || p.Labels["app"] != "db" {
		t.Errorf("the pod is %v, %v", p.ObjectMeta, err)
	}
}

// TestAdoptionNeedsALivingOwner checks that pods are not adopted if the ReplicaSet no longer exists on the server.
func TestAdoptionNeedsALivingOwner(t *testing.T) {
	tc := newTestCluster(t, set(1), pod("o"))
	tc.Live = newTestCluster(t, set(1, func(rs *appsv1.ReplicaSet) { rs.UID = "other" })).Client
	if mine, _, err := tc.run(); err == nil || len(mine) != 0 {
		t.Errorf("it has %v, %v, want an error", mine, err)
	}
}

// TestScale checks the number of pods, their owner and content, and the events.
func TestScale(t *testing.T) {
	tc := newTestCluster(t, set(9))
	mine, _, err := tc.run()
	if err != nil || len(mine) != 9 {
		t.Fatalf("it has %v, %v", mine, err)
	}
	if len(tc.recorder) != 9 || !strings.HasPrefix(tc.recorder[0], "Normal SuccessfulCreate Created pod: web-") {
		t.Errorf("the events are %q", tc.recorder)
	}
	if s := tc.status(); s.Replicas != 9 || s.FullyLabeledReplicas != 9 || s.ObservedGeneration != 4 {
		t.Errorf("the status is %+v", s)
	}
	if again, _, err := tc.run(); err != nil || !slices.Equal(again, mine) {
		t.Errorf("a second reconcile changes something: %v, %v", again, err)
	}
	var rs appsv1.ReplicaSet
	if err := tc.Client.Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "web"}, &rs); err != nil {
		t.Fatal(err)
	}
	rs.Spec.Replicas = new(int32(2))
	if err := tc.Client.Update(t.Context(), &rs); err != nil {
		t.Fatal(err)
	}
	if left, _, err := tc.run(); err != nil || len(left) != 2 || tc.status().Replicas != 2 {
		t.Errorf("after scaling down it has %v, %v, status %+v", left, err, tc.status())
	}
}

// TestSlowStart checks that only a few requests fail if a quota is used up, and that the condition appears and disappears.
func TestSlowStart(t *testing.T) {
	quota := apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", errors.New("exceeded quota"))
	for name, c := range map[string]struct{ fits, asked, has int }{
		"nothing fits": {0, 1, 0}, // 1
		"two fit":      {2, 3, 2}, // 1 2
		"five fit":     {5, 7, 5}, // 1 2 4
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, set(100))
			tc.refuse = func(n int) error {
				if n > c.fits {
					return quota
				}
				return nil
			}
			mine, _, err := tc.run()
			if !apierrors.IsForbidden(err) || tc.creates != c.asked || len(mine) != c.has {
				t.Errorf("%d creates made %d pods, %v; want %d and %d", tc.creates, len(mine), err, c.asked, c.has)
			}
			s := tc.status()
			if len(s.Conditions) != 1 || s.Conditions[0].Type != appsv1.ReplicaSetReplicaFailure || s.Conditions[0].Reason != "FailedCreate" || !strings.Contains(s.Conditions[0].Message, "exceeded quota") || int(s.Replicas) != c.has {
				t.Errorf("the status is %+v", s)
			}
			if i := slices.IndexFunc(tc.recorder, func(e string) bool { return strings.HasPrefix(e, "Warning FailedCreate") }); i < 0 {
				t.Errorf("the events are %q", tc.recorder)
			}
			tc.refuse = nil
			if mine, _, err := tc.run(); err != nil || len(mine) != 100 || len(tc.status().Conditions) != 0 {
				t.Errorf("after the quota was raised: %d pods, %v, %+v", len(mine), err, tc.status().Conditions)
			}
		})
	}
}

// TestEach checks that each number is passed once, and the limit of concurrent calls.
func TestEach(t *testing.T) {
	for _, n := range []int{0, 1, 7, maxRequests, maxRequests + 1, 3 * maxRequests} {
		synctest.Test(t, func(t *testing.T) {
			began, done := time.Now(), make([]atomic.Int32, n)
			err := each(n, func(i int) error {
				done[i].Add(1)
				time.Sleep(time.Second)
				return nil
			})
			if err != nil {
				t.Error(err)
			}
			for i := range done {
				if done[i].Load() != 1 {
					t.Errorf("of %d, number %d was done %d times", n, i, done[i].Load())
				}
			}
			if want := time.Duration((n+maxRequests-1)/maxRequests) * time.Second; time.Since(began) != want {
				t.Errorf("%d took %v, want %v: at most %d at a time", n, time.Since(began), want, maxRequests)
			}
		})
	}
}

// TestTerminatingNamespace checks that a namespace that is being deleted is not reported as a failure.
func TestTerminatingNamespace(t *testing.T) {
	tc := newTestCluster(t, set(3))
	tc.refuse = func(int) error {
		err := apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", errors.New("namespace is going away"))
		err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
		return err
	}
	if _, _, err := tc.run(); err != nil || tc.creates != 1 || len(tc.status().Conditions) != 0 {
		t.Errorf("%d creates, %v, %+v", tc.creates, err, tc.status().Conditions)
	}
}

// TestMinReadySeconds checks that a pod becomes available in time, and that the next reconcile is scheduled for that time.
func TestMinReadySeconds(t *testing.T) {
	tc := newTestCluster(t, set(3, func(rs *appsv1.ReplicaSet) { rs.Spec.MinReadySeconds = 60 }),
		pod("long", owned, readyFor(time.Hour)), pod("soon", owned, readyFor(20*time.Second)), pod("later", owned, readyFor(5*time.Second)))
	_, result, err := tc.run()
	if s := tc.status(); err != nil || s.ReadyReplicas != 3 || s.AvailableReplicas != 1 {
		t.Errorf("%v, status %+v", err, s)
	}
	if d := result.RequeueAfter; d > 40*time.Second || d < 35*time.Second {
		t.Errorf("the next reconcile is after %s, want 40s", d)
	}
}

// TestStatus checks all counts.
func TestStatus(t *testing.T) {
	tc := newTestCluster(t, set(4, func(rs *appsv1.ReplicaSet) {
		rs.Spec.Template.Labels = map[string]string{"app": "web", "v": "2"}
		rs.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	}),
		pod("a", owned, readyFor(time.Minute)), pod("b", owned), pod("c", owned, phase(corev1.PodPending)),
		pod("d", owned, func(p *corev1.Pod) { p.Labels["v"] = "2" }), pod("e", owned, beingDeleted), pod("f", owned, phase(corev1.PodFailed)))
	if _, _, err := tc.run(); err != nil {
		t.Fatal(err)
	}
	s := tc.status()
	if s.Replicas != 4 || s.FullyLabeledReplicas != 1 || s.ReadyReplicas != 1 || s.AvailableReplicas != 1 || *s.TerminatingReplicas != 1 || s.ObservedGeneration != 4 {
		t.Errorf("the status is %+v, terminating %d", s, *s.TerminatingReplicas)
	}
}

// TestRank checks each of the documented rules. The first pod must be deleted.
func TestRank(t *testing.T) {
	hourAgo := metav1.NewTime(time.Now().Add(-time.Hour))
	running := func(p *corev1.Pod) {
		readyFor(time.Hour)(p)
		p.CreationTimestamp, p.Status.Conditions[0].LastTransitionTime = hourAgo, hourAgo
	}
	cost := func(c string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { p.Annotations = map[string]string{corev1.PodDeletionCost: c} }
	}
	sidecar := func(n int32) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			running(p)
			p.Spec.InitContainers = []corev1.Container{{Name: "s", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}}
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "s", RestartCount: n}}
		}
	}
	for name, c := range map[string]struct{ goes, stays func(*corev1.Pod) }{
		"unassigned":               {func(p *corev1.Pod) { p.Spec.NodeName = "" }, running},
		"unassigned first":         {func(p *corev1.Pod) { running(p); p.Spec.NodeName = "" }, func(p *corev1.Pod) { onNode(p); p.Status.Phase = corev1.PodPending }},
		"unassigned and pending":   {phase(corev1.PodPending), phase(corev1.PodRunning)},
		"unassigned and not ready": {phase(corev1.PodRunning), func(p *corev1.Pod) { running(p); p.Spec.NodeName = "" }},
		"ready about as long: by ID": {
			func(p *corev1.Pod) { running(p); readyFor(time.Hour + time.Second)(p) },
			func(p *corev1.Pod) {
				running(p)
				p.Status.ContainerStatuses = []corev1.ContainerStatus{{RestartCount: 3}}
			},
		},
		"more restarts of a sidecar": {sidecar(3), sidecar(1)},
		"restarts of what is no sidecar": {running, func(p *corev1.Pod) {
			running(p)
			p.Spec.InitContainers = []corev1.Container{{Name: "s"}}
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "s", RestartCount: 9}}
		}},
		"pending":       {func(p *corev1.Pod) { onNode(p); p.Status.Phase = corev1.PodPending }, running},
		"unknown":       {func(p *corev1.Pod) { onNode(p); p.Status.Phase = corev1.PodUnknown }, running},
		"pending first": {func(p *corev1.Pod) { onNode(p); p.Status.Phase = corev1.PodPending }, func(p *corev1.Pod) { onNode(p); p.Status.Phase = corev1.PodUnknown }},
		"not ready":     {func(p *corev1.Pod) { onNode(p); p.Status.Phase = corev1.PodRunning }, running},
		"cheaper":       {func(p *corev1.Pod) { running(p); cost("-5")(p) }, running},
		"odd cost":      {running, func(p *corev1.Pod) { running(p); cost("5")(p) }},
		"younger ready": {func(p *corev1.Pod) { running(p); readyFor(time.Minute)(p) }, running},
		"more restarts": {func(p *corev1.Pod) {
			running(p)
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{RestartCount: 3}}
		}, running},
		"created later":   {func(p *corev1.Pod) { running(p); p.CreationTimestamp = metav1.NewTime(time.Now().Add(-time.Minute)) }, running},
		"the same: by ID": {running, running},
	} {
		goes, stays := pod("a", c.goes), pod("b", c.stays)
		if !strings.HasSuffix(name, "by ID") && !strings.HasSuffix(name, "no sidecar") {
			goes.UID = "z" // without the rule, the other pod would be deleted
		}
		for _, pods := range [][]corev1.Pod{{*goes, *stays}, {*stays, *goes}} {
			if picked := podsToDelete(pods, pods, 1); len(picked) != 1 || picked[0].Name != "a" {
				t.Errorf("%s: %s is deleted", name, picked[0].Name)
			}
		}
	}
	crowd := []corev1.Pod{*pod("a", running, onNode), *pod("b", running), *pod("c", running, onNode)}
	if picked := podsToDelete(crowd, crowd, 1); picked[0].Name == "b" {
		t.Error("the pod that is alone on its node is deleted")
	}
	if podsToDelete(crowd, crowd, 0) != nil || len(podsToDelete(crowd, crowd, 9)) != 3 {
		t.Error("the number of deleted pods is wrong")
	}
}

// TestReadySinceUnknownTime checks that such a pod is never available with minReadySeconds.
func TestReadySinceUnknownTime(t *testing.T) {
	for seconds, want := range map[int32]int32{0: 1, 1: 0} {
		tc := newTestCluster(t, set(1, func(rs *appsv1.ReplicaSet) { rs.Spec.MinReadySeconds = seconds }), pod("p", owned, func(p *corev1.Pod) {
			p.Status.Phase = corev1.PodRunning
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}))
		_, result, err := tc.run()
		if s := tc.status(); err != nil || s.ReadyReplicas != 1 || s.AvailableReplicas != want || result.RequeueAfter != 0 {
			t.Errorf("minReadySeconds %d: %v, %+v, status %+v", seconds, err, result, s)
		}
	}
}

// TestRelatedPodsNeedAnOwner checks that the number of pods on a node is ignored for a ReplicaSet without a Deployment, as in
// Kubernetes.
func TestRelatedPodsNeedAnOwner(t *testing.T) {
	at := func(node string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { readyFor(time.Hour)(p); p.Spec.NodeName = node }
	}
	tc := newTestCluster(t, set(2), pod("x", owned, at("crowded")), pod("y", owned, at("crowded")), pod("a", owned, readyFor(time.Minute), func(p *corev1.Pod) { p.Spec.NodeName = "free" }))
	if left, _, err := tc.run(); err != nil || !slices.Equal(left, []string{"x", "y"}) {
		t.Errorf("%v remain, %v, want the two that have been ready for longer", left, err)
	}
}

// TestRelatedPods checks that pods of other ReplicaSets of the same Deployment are counted.
func TestRelatedPods(t *testing.T) {
	deployment := []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: "d", UID: "d-uid", Controller: new(true)}}
	mine := set(1, func(rs *appsv1.ReplicaSet) { rs.OwnerReferences = deployment })
	other := set(1, func(rs *appsv1.ReplicaSet) { rs.Name, rs.UID, rs.OwnerReferences = "old", "old-uid", deployment })
	at := func(node string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { readyFor(time.Hour)(p); p.Spec.NodeName = node }
	}
	tc := newTestCluster(t, mine, other, pod("x", ownedBy("old-uid"), at("crowded")), pod("y", owned, at("crowded")), pod("a", owned, at("free")))
	if left, _, err := tc.run(); err != nil || !slices.Equal(left, []string{"a"}) {
		t.Errorf("%v remain, %v, want the one that is alone on its node", left, err)
	}
}

// TestBadSelector checks that an invalid selector is a terminal error.
func TestBadSelector(t *testing.T) {
	tc := newTestCluster(t, set(1, func(rs *appsv1.ReplicaSet) {
		rs.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Odd"}}}
	}))
	if _, _, err := tc.run(); !errors.Is(err, reconcile.TerminalError(nil)) {
		t.Errorf("the error is %v", err)
	}
}

// TestAdopters checks that an orphan triggers every ReplicaSet that could adopt it.
func TestAdopters(t *testing.T) {
	tc := newTestCluster(t, set(1), set(1, func(rs *appsv1.ReplicaSet) { rs.Name = "twin" }), set(1, func(rs *appsv1.ReplicaSet) {
		rs.Name, rs.Spec.Selector = "other", &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	}))
	var names []string
	for _, req := range tc.adopters(t.Context(), pod("o")) {
		names = append(names, req.Name)
	}
	slices.Sort(names)
	if !slices.Equal(names, []string{"twin", "web"}) || tc.adopters(t.Context(), pod("o", owned)) != nil || tc.adopters(t.Context(), pod("o", beingDeleted)) != nil {
		t.Errorf("the adopters are %v", names)
	}
}

func TestRequireReadYourWrites(t *testing.T) {
	off := ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{EnableReadYourWritesConsistency: new(false)}}}
	on := ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{}}}
	if RequireReadYourWrites(off) == nil || RequireReadYourWrites(on) != nil || RequireReadYourWrites(ctrl.Options{}) != nil {
		t.Error("it accepts or refuses the wrong options")
	}
	on.Client.Cache.EnableReadYourWritesConsistency = new(true)
	if RequireReadYourWrites(on) != nil {
		t.Error("it refuses an explicit true")
	}
}
