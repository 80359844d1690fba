// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
)

// These tests check that the controller does no harm when its cache is behind or a request fails.
// Their helpers are in replicaset_test.go: set(n) is the ReplicaSet "web" with n replicas, and
// pod(name) is a pod with its labels. Further arguments, such as owned, change those objects.

var (
	web            = ctrl.Request{Namespace: "a", Name: "web"}
	errUnavailable = apierrors.NewServiceUnavailable("try again later")
)

// reconcileWith reconciles once, with some methods of the client replaced.
func (tc *testCluster) reconcileWith(funcs interceptor.Funcs) error {
	r := *tc.ReplicaSet
	r.Client = interceptor.NewClient(tc.Client.(client.WithWatch), funcs)
	_, err := r.Reconcile(tc.Context(), web)
	return err
}

// reconcileStale reconciles once with a cache that is behind: reads show the cached objects, but
// writes go to tc.
func (tc *testCluster) reconcileStale(cached ...client.Object) error {
	cache := newTestCluster(tc.T, cached...).Client
	return tc.reconcileWith(interceptor.Funcs{
		Get: func(
			ctx context.Context, _ client.WithWatch,
			key client.ObjectKey, obj client.Object, opts ...client.GetOption,
		) error {
			return cache.Get(ctx, key, obj, opts...)
		},
		List: func(
			ctx context.Context, _ client.WithWatch,
			list client.ObjectList, opts ...client.ListOption,
		) error {
			return cache.List(ctx, list, opts...)
		},
	})
}

// pods returns the stored pods of all namespaces.
func (tc *testCluster) pods() []corev1.Pod {
	tc.Helper()
	var list corev1.PodList
	err := tc.Client.List(tc.Context(), &list)
	if err != nil {
		tc.Fatal(err)
	}
	return list.Items
}

// expectPods checks that the stored pods equal want in every field.
func (tc *testCluster) expectPods(want []corev1.Pod) {
	tc.Helper()
	got := tc.pods()
	if !reflect.DeepEqual(got, want) {
		tc.Errorf("the pods are\n%v\nwant\n%v", got, want)
	}
}

// newer gives a pod a later resourceVersion than the fake client's default.
func newer(p *corev1.Pod) { p.ResourceVersion = "2000" }

// recreated changes only the UID, so that a check of the resourceVersion cannot hide a missing
// check of the UID.
func recreated(p *corev1.Pod) { p.UID = "recreated" }

// alsoOwnedByConfigMap gives a pod an owner that is not its controller.
func alsoOwnedByConfigMap(p *corev1.Pod) {
	p.OwnerReferences = append(p.OwnerReferences, metav1.OwnerReference{
		APIVersion: "v1",
		Kind:       "ConfigMap",
		Name:       "c",
		UID:        "c-uid",
	})
}

// setBeingDeleted marks a ReplicaSet as deleted with --cascade=orphan.
func setBeingDeleted(rs *appsv1.ReplicaSet) {
	rs.DeletionTimestamp = new(metav1.Now())
	rs.Finalizers = []string{metav1.FinalizerOrphanDependents}
}

// The cached pod calls for a write that would be wrong for the actual pod. The write must have a
// precondition, so that the API server rejects it.
func TestPodThatChangedAfterTheReadIsLeftAlone(t *testing.T) {
	db := labelled("db")
	for name, c := range map[string]struct {
		replicas       int32
		cached, actual *corev1.Pod
	}{
		"adopt, but another controller was first": {
			replicas: 1,
			cached:   pod("p"),
			actual:   pod("p", ownedBy("db-uid"), newer),
		},
		"adopt, but it no longer matches": {
			replicas: 1,
			cached:   pod("p"),
			actual:   pod("p", db, newer),
		},
		"adopt, but it was recreated": {
			replicas: 1,
			cached:   pod("p"),
			actual:   pod("p", recreated),
		},
		"release, but it matches again": {
			replicas: 1,
			cached:   pod("p", owned, db),
			actual:   pod("p", owned, newer),
		},
		"release, but it has a further owner": {
			replicas: 1,
			cached:   pod("p", owned, db),
			actual:   pod("p", owned, db, alsoOwnedByConfigMap, newer),
		},
		"release, but it was recreated": {
			replicas: 1,
			cached:   pod("p", owned, db),
			actual:   pod("p", ownedBy("db-uid"), db, recreated),
		},
		"delete, but it was recreated": {
			replicas: 0,
			cached:   pod("p", owned),
			actual:   pod("p", recreated),
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, set(c.replicas), c.actual)
			before := tc.pods()

			err := tc.reconcileStale(set(c.replicas), c.cached)

			if !apierrors.IsConflict(err) && !apierrors.IsInvalid(err) {
				t.Errorf("got %v, want a rejected write", err)
			}
			tc.expectPods(before)
		})
	}
}

// Only the cache still has the pod, so the write to it fails with NotFound.
func TestPodThatIsGoneIsNoErrorAndNoReplica(t *testing.T) {
	for name, c := range map[string]struct {
		replicas int32
		cached   *corev1.Pod
	}{
		"adopt":   {replicas: 1, cached: pod("p")},
		"release": {replicas: 1, cached: pod("p", owned, labelled("db"))},
		"delete":  {cached: pod("p", owned)},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, set(c.replicas))

			err := tc.reconcileStale(set(c.replicas), c.cached)

			pods, counted := len(tc.pods()), tc.status().Replicas
			if err != nil || pods != int(c.replicas) || counted != c.replicas {
				t.Errorf("%d pods, %d in the status, %v; want %d", pods, counted, err, c.replicas)
			}
		})
	}
}

// The cache still shows a ReplicaSet that has been deleted. If it adopted a pod, the garbage
// collector would delete that pod.
func TestReplicaSetThatOnlyTheCacheHasAdoptsNothing(t *testing.T) {
	for name, actual := range map[string][]client.Object{
		"deleted":       nil,
		"being deleted": {set(2, setBeingDeleted)},
		"recreated":     {set(2, func(rs *appsv1.ReplicaSet) { rs.UID = "recreated" })},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, append(actual, pod("p"), pod("q"))...)
			before := tc.pods()

			err := tc.reconcileStale(set(2), pod("p"), pod("q"))

			if err == nil {
				t.Error("got no error")
			}
			tc.expectPods(before)
		})
	}
}

// Each ReplicaSet here wants no pods, so it would delete any pod that it counted as its own.
func TestPodsThatMustNotBeWritten(t *testing.T) {
	elsewhere := func(p *corev1.Pod) { p.Namespace = "b" }
	for name, objects := range map[string][]client.Object{
		"of another controller":        {set(0), pod("p", ownedBy("db-uid"))},
		"in another namespace":         {set(0), pod("p", elsewhere)},
		"orphan with other labels":     {set(0), pod("p", labelled("db"))},
		"orphan that is being deleted": {set(0), pod("p", beingDeleted)},
		"orphan that has failed":       {set(0), pod("p", phase(corev1.PodFailed))},
		"own pod that has succeeded":   {set(0), pod("p", owned, phase(corev1.PodSucceeded))},
		"empty selector": {
			set(0, func(rs *appsv1.ReplicaSet) { rs.Spec.Selector.MatchLabels = nil }),
			pod("p"),
		},
		"ReplicaSet is being deleted": {
			set(0, setBeingDeleted),
			pod("p"),
			pod("q", owned),
			pod("r", owned, labelled("db")),
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, objects...)
			before := tc.pods()

			_, err := tc.Reconcile(t.Context(), web)

			if err != nil {
				t.Error(err)
			}
			tc.expectPods(before)
		})
	}
}

// The pods that claim gets are shared with the cache, so it must change only copies. It must also
// leave other controllers' pods alone, without relying on the index to hide them.
func TestClaimChangesOnlyItsOwnReferenceInACopy(t *testing.T) {
	rs := set(1)
	tc := newTestCluster(t, rs,
		pod("adopted", alsoOwnedByConfigMap),
		pod("foreign", ownedBy("db-uid")),
		pod("released", owned, alsoOwnedByConfigMap, labelled("db")),
	)
	selector, err := metav1.LabelSelectorAsSelector(rs.Spec.Selector)
	if err != nil {
		t.Fatal(err)
	}
	shared, before := tc.pods(), tc.pods()

	mine, err := tc.claim(t.Context(), rs, selector, shared)
	if err != nil || len(mine) != 1 || mine[0].Name != "adopted" {
		t.Errorf("claimed %v, %v; want only the pod adopted", mine, err)
	}
	if !reflect.DeepEqual(shared, before) {
		t.Errorf("the pods of the cache were changed to %v", shared)
	}

	owners := map[string][]string{}
	for _, p := range tc.pods() {
		for _, owner := range p.OwnerReferences {
			owners[p.Name] = append(owners[p.Name], owner.Name)
		}
	}
	want := map[string][]string{"adopted": {"c", "web"}, "foreign": {"db"}, "released": {"c"}}
	if !reflect.DeepEqual(owners, want) {
		t.Errorf("the owners are %v, want %v", owners, want)
	}
}

// Of three surplus pods, "q" cannot be deleted. The others must go, and the status must count "q".
func TestFailedDeletionStopsNoOtherAndStillCounts(t *testing.T) {
	tc := newTestCluster(t, set(0), pod("p", owned), pod("q", owned), pod("r", owned))
	want := tc.pods()[1:2] // only "q"

	err := tc.reconcileWith(interceptor.Funcs{
		Delete: func(
			ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.DeleteOption,
		) error {
			if obj.GetName() == "q" {
				return errUnavailable
			}
			return c.Delete(ctx, obj, opts...)
		},
	})

	status := tc.status()
	if !errors.Is(err, errUnavailable) || status.Replicas != 1 || len(status.Conditions) != 1 {
		t.Errorf("got %v and the status %+v, "+
			"want the server's error, one replica and one condition", err, status)
	}
	tc.expectPods(want)
}

func TestOneReconcileDeletesAtMostOneBatch(t *testing.T) {
	running := make([]corev1.Pod, maxBatch+1)
	for i := range running {
		running[i] = *pod(strconv.Itoa(i), owned)
	}

	left, err := newTestCluster(t).scale(t.Context(), set(0), running)

	if err != nil || len(left) != 1 {
		t.Errorf("%d pods are left, want 1; error: %v", len(left), err)
	}
}

// To scale down a Deployment's ReplicaSet, a reconcile sends four lists. Each case fails one.
func TestNothingIsDeletedAfterAFailedList(t *testing.T) {
	lists := []string{"own pods", "orphans", "related ReplicaSets", "related pods"}
	for failing, name := range lists {
		t.Run(name, func(t *testing.T) {
			rs := set(1)
			rs.OwnerReferences = []metav1.OwnerReference{{
				APIVersion: "apps/v1",
				Kind:       "Deployment",
				Name:       "d",
				UID:        "d",
				Controller: new(true),
			}}
			tc := newTestCluster(t, rs, pod("p", owned), pod("q", owned))
			before, calls := tc.pods(), 0

			err := tc.reconcileWith(interceptor.Funcs{
				List: func(
					ctx context.Context, c client.WithWatch,
					list client.ObjectList, opts ...client.ListOption,
				) error {
					calls++
					if calls == failing+1 {
						return errUnavailable
					}
					return c.List(ctx, list, opts...)
				},
			})

			if !errors.Is(err, errUnavailable) {
				t.Errorf("got %v, want %v", err, errUnavailable)
			}
			tc.expectPods(before)
		})
	}
}

// Another controller has added a condition that the cache does not show yet. A patch replaces the
// whole list, so the outdated one must be rejected, and the retry must keep that condition.
func TestConditionAddedAfterTheReadRemains(t *testing.T) {
	const audited, failure = "example.com/Audited", appsv1.ReplicaSetReplicaFailure
	type conditions = []appsv1.ReplicaSetConditionType
	with := func(all conditions) *appsv1.ReplicaSet {
		rs := set(1)
		for _, c := range all {
			rs.Status.Conditions = append(rs.Status.Conditions,
				appsv1.ReplicaSetCondition{Type: c, Status: corev1.ConditionTrue})
		}
		return rs
	}

	for name, c := range map[string]struct {
		createErr    error
		cached, want conditions
	}{
		"ReplicaFailure is added": {
			createErr: errUnavailable,
			want:      conditions{audited, failure},
		},
		"ReplicaFailure is removed": {
			cached: conditions{failure},
			want:   conditions{audited},
		},
	} {
		t.Run(name, func(t *testing.T) {
			actual := with(append(c.cached, audited))
			actual.ResourceVersion = "2000"
			tc := newTestCluster(t, actual)
			tc.refuse = func(int) error { return c.createErr }

			err := tc.reconcileStale(with(c.cached))
			if err == nil {
				t.Error("the outdated status was accepted")
			}

			_, err = tc.Reconcile(t.Context(), web)
			var got conditions
			for _, condition := range tc.status().Conditions {
				got = append(got, condition.Type)
			}
			if !errors.Is(err, c.createErr) || !slices.Equal(got, c.want) {
				t.Errorf("after the retry, the conditions are %v, want %v; error: %v",
					got, c.want, err)
			}
		})
	}
}

// Each case breaks the reconciler, so that it cannot read the ReplicaSet or look up its kind for an
// owner reference. It must then return an error, and leave the pods as they are.
func TestNoPodIsWrittenWithoutAKnownOwner(t *testing.T) {
	empty := newTestCluster(t).Client.(client.WithWatch)
	unreadable := interceptor.NewClient(empty, interceptor.Funcs{
		Get: func(
			context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption,
		) error {
			return errUnavailable
		},
	})
	noKinds := func(r *ReplicaSet) { r.Scheme = runtime.NewScheme() }

	for name, c := range map[string]struct {
		spoil func(*ReplicaSet)
		pod   *corev1.Pod
		want  string // a part of the error
	}{
		"the cache fails": {
			spoil: func(r *ReplicaSet) { r.Client = unreadable },
			pod:   pod("p"),
			want:  "try again later",
		},
		"the server fails": {
			spoil: func(r *ReplicaSet) { r.Live = unreadable },
			pod:   pod("p"),
			want:  "before adopting pods: try again later",
		},
		"adoption without kinds": {
			spoil: noKinds,
			pod:   pod("p"),
			want:  "adopt pod p",
		},
		"release without kinds": {
			spoil: noKinds,
			pod:   pod("p", owned, labelled("db")),
			want:  "release pod p",
		},
		"creation without kinds": {
			spoil: noKinds,
			pod:   pod("p", labelled("db")),
			want:  "ReplicaSet",
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, set(1), c.pod)
			before, r := tc.pods(), *tc.ReplicaSet
			c.spoil(&r)

			_, err := r.Reconcile(t.Context(), web)

			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			tc.expectPods(before)
		})
	}
}

func TestOwnPodsAndOrphansCountTogetherWithoutARecorder(t *testing.T) {
	tc := newTestCluster(t, set(3), pod("p", owned), pod("q"))
	tc.Recorder = nil

	mine, _, err := tc.run()

	if err != nil || len(mine) != 3 || tc.creates != 1 {
		t.Errorf("it has %v after %d creations; error: %v, want 3 pods after one creation",
			mine, tc.creates, err)
	}
}
