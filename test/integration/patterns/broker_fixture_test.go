// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// fakeBroker plays the application of one Broker. Members get data as soon as they are ready, and
// each call of rebalance empties at most one.
type fakeBroker struct {
	isStuck atomic.Bool // no drain makes progress
	isDown  atomic.Bool // every call fails
	calls   atomic.Int64

	mu    sync.Mutex
	inUse int32
	harm  error // set once the StatefulSet has lacked a member with data
}

func (b *fakeBroker) rebalance(ctx context.Context, broker *api.Broker) (int32, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls.Add(1)
	if b.isDown.Load() {
		return 0, errors.New("there is no quorum")
	}

	var set appsv1.StatefulSet
	if err := live.Get(ctx, client.ObjectKeyFromObject(broker), &set); err != nil {
		return 0, err
	}
	switch {
	case *set.Spec.Replicas < b.inUse:
		b.harm = fmt.Errorf("the StatefulSet has had %d members while %d held data", *set.Spec.Replicas, b.inUse)
	case b.inUse <= broker.Spec.Members:
		b.inUse = max(b.inUse, min(broker.Spec.Members, *set.Spec.Replicas, set.Status.ReadyReplicas))
	case !b.isStuck.Load():
		b.inUse--
	}
	return b.inUse, nil
}

// check returns an error if a member was stopped with data, or unless this many members hold data.
func (b *fakeBroker) check(wantInUse int32) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return errors.Join(b.harm, checkEqual(b.inUse, wantInUse))
}

func (b *fakeBroker) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inUse, b.harm = 0, nil
}

func (b *fakeBroker) controller(reportLostClaims bool) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		r := &patterns.BrokerReconciler{Client: mgr.GetClient(), Rebalance: b.rebalance, ReportLostClaims: reportLostClaims}
		return r.SetupWithManager(mgr)
	}
}

// newBroker returns the Broker "queue". Its storage class has the namespace's name.
func newBroker(namespace string) *api.Broker {
	return &api.Broker{
		ObjectMeta: objectMeta(namespace, "queue"),
		Spec: api.BrokerSpec{
			Image: "example.com/broker:1", Members: 3, Storage: resource.MustParse("1Gi"), StorageClass: &namespace,
		},
	}
}

func newStorageClass(name string) *storagev1.StorageClass {
	return &storagev1.StorageClass{
		ObjectMeta:           objectMeta("", name),
		Provisioner:          "wherry.dev/simulated",
		AllowVolumeExpansion: new(true),
	}
}

// brokerFixture is the Broker "queue" with its operator, its application and its storage class.
type brokerFixture struct {
	*testing.T
	namespace string
	broker    *api.Broker
	app       fakeBroker
	requests  atomic.Int64 // of the operator for pods and PVCs, without watches

	stopOperator func()
}

// startBrokerOperator returns a fixture whose Broker has not been created yet.
func startBrokerOperator(t *testing.T, reportLostClaims bool) *brokerFixture {
	ns := createNamespace(t)
	f := &brokerFixture{T: t, namespace: ns, broker: newBroker(ns)}
	create(t, newStorageClass(ns))
	f.startOperator(reportLostClaims)
	return f
}

func (f *brokerFixture) startOperator(reportLostClaims bool) {
	observe := func(req *http.Request, res *http.Response) {
		countRequests(&f.requests, req.Method, "pods")(req, res)
		countRequests(&f.requests, req.Method, "persistentvolumeclaims")(req, res)
	}
	f.stopOperator = startManager(f.Context(), f.T, optionsFor(f.namespace), observe, f.app.controller(reportLostClaims))
}

// newBrokerFixture returns once three members hold data.
func newBrokerFixture(t *testing.T, reportLostClaims bool) *brokerFixture {
	f := startBrokerOperator(t, reportLostClaims)
	create(t, f.broker)
	f.awaitMembers(3)
	return f
}

func (f *brokerFixture) change(spec string) {
	f.Helper()
	mergePatch(f.T, f.broker, `{"spec":`+spec+`}`)
}

// awaitStatus waits until the Ready condition has this reason, and a message with all parts.
func (f *brokerFixture) awaitStatus(reason string, parts ...string) (message string) {
	f.Helper()
	harness.Eventually(f, "the reason is "+reason, func() error {
		harness.Must(f, reload(f.T, f.broker))
		ready := meta.FindStatusCondition(f.broker.Status.Conditions, "Ready")
		if ready == nil || ready.ObservedGeneration != f.broker.Generation {
			return errors.New("there is no Ready condition for the current generation")
		}
		message = ready.Message
		isMissing := func(part string) bool { return !strings.Contains(message, part) }
		if ready.Reason != reason || slices.ContainsFunc(parts, isMissing) {
			return fmt.Errorf("got %s: %s, want a message with %q", ready.Reason, message, parts)
		}
		return nil
	})
	return message
}

// awaitMembers waits until the Broker is ready with this many members, which all hold data.
func (f *brokerFixture) awaitMembers(want int32) {
	f.Helper()
	f.awaitStatus("Reconciled")
	harness.Eventually(f, fmt.Sprint(want, " members run and hold data"), func() error {
		return errors.Join(f.app.check(want), checkEqual(len(f.pods()), int(want)))
	})
}

// reconcileAgain returns once a further reconcile has begun and ended.
func (f *brokerFixture) reconcileAgain() {
	f.Helper()
	for range 2 {
		before := f.app.calls.Load()
		triggerReconcile(f.T, f.broker)
		harness.Within(f, harness.Timeout, "a reconcile", func() bool { return f.app.calls.Load() > before })
	}
}

func (f *brokerFixture) statefulSet() *appsv1.StatefulSet {
	f.Helper()
	set := &appsv1.StatefulSet{ObjectMeta: objectMeta(f.namespace, "queue")}
	harness.Must(f, reload(f.T, set))
	return set
}

// awaitObserved waits until Kubernetes has acted on the StatefulSet's current spec.
func (f *brokerFixture) awaitObserved(isCurrent func(*appsv1.StatefulSet) bool) {
	f.Helper()
	harness.Within(f, harness.Timeout, "Kubernetes has seen the StatefulSet", func() bool {
		set := f.statefulSet()
		return isCurrent(set) && set.Status.ObservedGeneration == set.Generation
	})
}

func (f *brokerFixture) pod(ordinal int) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: objectMeta(f.namespace, fmt.Sprint("queue-", ordinal))}
}

func (f *brokerFixture) claim(ordinal int) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(f.namespace, fmt.Sprint("data-queue-", ordinal))}
}

// setReady tells the simulated node whether a member's readiness probe passes.
func (f *brokerFixture) setReady(ordinal int, isReady bool) {
	f.Helper()
	behaviour := `"not-ready"`
	if isReady {
		behaviour = "null"
	}
	mergePatch(f.T, f.pod(ordinal), `{"metadata":{"annotations":{"wherry.dev/simulate":`+behaviour+`}}}`)
}

func (f *brokerFixture) delete(objects ...client.Object) {
	f.Helper()
	for _, obj := range objects {
		harness.Must(f, live.Delete(f.Context(), obj))
	}
}

// uids returns the UID of each object of a kind that is not being deleted, by name.
func (f *brokerFixture) uids(list client.ObjectList) map[string]types.UID {
	f.Helper()
	harness.Must(f, live.List(f.Context(), list, client.InNamespace(f.namespace)))
	items, err := meta.ExtractList(list)
	harness.Must(f, err)

	uids := map[string]types.UID{}
	for _, item := range items {
		if obj := item.(client.Object); obj.GetDeletionTimestamp() == nil {
			uids[obj.GetName()] = obj.GetUID()
		}
	}
	return uids
}

func (f *brokerFixture) pods() map[string]types.UID { return f.uids(&corev1.PodList{}) }

func (f *brokerFixture) claims() map[string]types.UID {
	return f.uids(&corev1.PersistentVolumeClaimList{})
}

// configs returns the content of each of the Broker's ConfigMaps, in sorted order.
func (f *brokerFixture) configs() (contents []string) {
	f.Helper()
	var list corev1.ConfigMapList
	harness.Must(f, live.List(f.Context(), &list, client.InNamespace(f.namespace)))
	for _, config := range list.Items {
		if content, found := config.Data["broker.conf"]; found {
			contents = append(contents, content)
		}
	}
	slices.Sort(contents)
	return contents
}

// checkClaimSizes returns an error unless the namespace has three PVCs that ask for size.
func checkClaimSizes(ctx context.Context, c client.Client, namespace, size string) error {
	var claims corev1.PersistentVolumeClaimList
	if err := c.List(ctx, &claims, client.InNamespace(namespace)); err != nil {
		return err
	}

	var sizes []string
	for _, claim := range claims.Items {
		sizes = append(sizes, claim.Spec.Resources.Requests.Storage().String())
	}
	return checkStrings(sizes, []string{size, size, size})
}
