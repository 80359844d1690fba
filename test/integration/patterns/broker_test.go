// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestBroker checks what docs/patterns/members.md says. TestMain turns the gate MaxUnavailableStatefulSet off.
func TestBroker(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	for name, test := range map[string]func(*testing.T){
		"rollout":              testBrokerRollsOneMemberAtATime,
		"parallel policy":      testParallelPolicyStopsAHealthyMember,
		"eviction":             testBrokerAllowsOneEviction,
		"broken image":         testBrokerNamesABrokenImage,
		"mistyped class":       testBrokerNamesAMistypedClass,
		"corrected class":      testCorrectedClassNamesTheWayOut,
		"class of an old PVC":  testNewBrokerNamesAnOldClaim,
		"drain":                testBrokerDrainsBeforeItShrinks,
		"drain without answer": testBrokerKeepsItsSizeWithoutAnAnswer,
		"drain and growth":     testBrokerDrainSurvivesAReplacement,
		"drain and kubectl":    testBrokerUndoesAScalingByHand,
		"drain and restore":    testRestoredBrokerSaysToSetMembersBack,
		"hanging applications": testHangingBrokersDelayNoOther,
		"broken new member":    testBrokerDropsAMemberThatNeverStarted,
		"refused growth":       testRefusedGrowthHoldsBackRollouts,
		"successor":            testNewBrokerGetsTheOldData,
		"lost claim":           testBrokerMemberIsReseeded,
		"reported claim":       testBrokerReportsALostClaim,
		"adopted claims":       testExistingBrokerAdoptsItsClaims,
		"deleting policies":    testDeletingPoliciesOfAStatefulSet,
		"settled":              testSettledBrokerReadsNoPodOrClaim,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

// A new configuration stops no member while another is down, and the old one stays until then.
func testBrokerRollsOneMemberAtATime(t *testing.T) {
	f := newBrokerFixture(t, false)
	before, revision := f.pods(), f.statefulSet().Status.UpdateRevision
	history := watchPods(t, f.namespace)
	f.setReady(0, false)
	f.awaitStatus("ChildNotReady", "Pod queue-0 is not ready")

	f.change(`{"config":"new"}`)
	f.awaitObserved(func(set *appsv1.StatefulSet) bool { return set.Status.UpdateRevision != revision })
	expect.Equal(t, "the pods while one is down", f.pods(), before)
	expect.Equal(t, "the configurations during the rollout", f.configs(), []string{"", "new"})

	f.setReady(0, true)
	f.awaitMembers(3)
	expect.Equal(t, "the configurations after the rollout", f.configs(), []string{"new"})
	harness.Eventually(t, "each pod was replaced once, and never two at a time", func() error {
		return history.check(f.statefulSet(), podCounts{created: 6, ready: 3})
	})
}

// This is why the pattern avoids Parallel. It also shows that the gate is off, without which the test
// above would pass with either policy.
func testParallelPolicyStopsAHealthyMember(t *testing.T) {
	f := newStatefulSetFixture(t, func(set *appsv1.StatefulSet) {
		set.Spec.PodManagementPolicy = appsv1.ParallelPodManagement
	})
	healthy := f.pods()["queue-2"]
	f.setReady(0, false)
	f.awaitObserved(func(set *appsv1.StatefulSet) bool { return set.Status.ReadyReplicas == 2 })

	mergePatch(t, f.statefulSet(), `{"spec":{"template":{"metadata":{"annotations":{"config":"new"}}}}}`)

	harness.Within(t, harness.Timeout, "a healthy member stops", func() bool { return f.pods()["queue-2"] != healthy })
}

// newStatefulSetFixture returns a fixture with a ready, edited copy of a Broker's StatefulSet, which no
// operator manages.
func newStatefulSetFixture(t *testing.T, edit func(*appsv1.StatefulSet)) *brokerFixture {
	f := &brokerFixture{T: t, namespace: createNamespace(t)}
	set := &appsv1.StatefulSet{
		ObjectMeta: objectMeta(f.namespace, "queue"),
		Spec:       newBrokerFixture(t, false).statefulSet().Spec,
	}
	set.Spec.Template.Spec = podSpec() // needs no Secret and no ConfigMap
	edit(set)
	create(t, set)
	f.awaitObserved(func(set *appsv1.StatefulSet) bool { return set.Status.ReadyReplicas == 3 })
	return f
}

// With Delete policies, a pause deletes every PVC, and a replaced StatefulSet misses a former member's.
func testDeletingPoliciesOfAStatefulSet(t *testing.T) {
	f := newStatefulSetFixture(t, func(set *appsv1.StatefulSet) {
		set.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled = "Delete"
	})
	mergePatch(t, f.statefulSet(), `{"spec":{"replicas":0}}`)
	harness.Eventually(t, "a pause deletes all PVCs", func() error { return checkEqual(len(f.claims()), 0) })

	f = newStatefulSetFixture(t, func(set *appsv1.StatefulSet) {
		set.Spec.PersistentVolumeClaimRetentionPolicy.WhenDeleted = "Delete"
	})
	mergePatch(t, f.statefulSet(), `{"spec":{"replicas":2}}`)
	f.awaitObserved(func(set *appsv1.StatefulSet) bool { return set.Status.Replicas == 2 })

	// These are the requests of keep.Replace.
	old := f.statefulSet()
	harness.Must(t, live.Delete(t.Context(), old, client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	harness.Within(t, harness.Timeout, "the old StatefulSet is gone", func() bool { return apierrors.IsNotFound(reload(t, old)) })
	create(t, &appsv1.StatefulSet{ObjectMeta: objectMeta(f.namespace, "queue"), Spec: old.Spec})
	harness.Within(t, harness.Timeout, "the members' PVCs are owned again", func() bool {
		first, second := f.claim(0), f.claim(1)
		harness.Must(t, reload(t, first), reload(t, second))
		return len(first.OwnerReferences) > 0 && len(second.OwnerReferences) > 0
	})

	f.delete(f.statefulSet())
	harness.Eventually(t, "only the former member's PVC is left", func() error { return checkEqual(len(f.claims()), 1) })
	former := f.claim(2)
	harness.Must(t, reload(t, former))
	expect.Equal(t, "the owners of that PVC", len(former.OwnerReferences), 0)
}

// While one member is down, the PodDisruptionBudget protects the others, and the Service still lists it.
func testBrokerAllowsOneEviction(t *testing.T) {
	f := newBrokerFixture(t, false)
	awaitAllowed := func(want int32) {
		budget := &policyv1.PodDisruptionBudget{ObjectMeta: objectMeta(f.namespace, "queue")}
		harness.Eventually(t, "the allowed disruptions", func() error {
			return errors.Join(reload(t, budget), checkEqual(budget.Status.DisruptionsAllowed, want))
		})
	}
	awaitAllowed(1)

	f.setReady(0, false)
	awaitAllowed(0)

	var endpoints discoveryv1.EndpointSliceList
	harness.Eventually(t, "all members can be reached", func() error {
		harness.Must(t, live.List(t.Context(), &endpoints, client.InNamespace(f.namespace)))
		var hosts []string
		for _, slice := range endpoints.Items {
			for _, endpoint := range slice.Endpoints {
				if *endpoint.Conditions.Ready {
					hosts = append(hosts, *endpoint.Hostname)
				}
			}
		}
		slices.Sort(hosts)
		return checkStrings(hosts, []string{"queue-0", "queue-1", "queue-2"})
	})
}

// A bad image stops only one member. The status says why, and what to do after correcting it.
func testBrokerNamesABrokenImage(t *testing.T) {
	f := newBrokerFixture(t, false)
	before := f.pods()

	f.change(`{"image":"Not An Image"}`)
	f.awaitStatus("ChildNotReady", "Pod queue-2 is not ready", "InvalidImageName")

	f.change(`{"image":"example.com/broker:1"}`)
	f.awaitStatus("ChildNotReady", "delete such a pod")
	f.delete(f.pod(2))
	f.awaitMembers(3)
	expect.Equal(t, "the second member's pod", f.pods()["queue-1"], before["queue-1"])
}

// newMistypedBroker returns once the status names a storage class that does not exist.
func newMistypedBroker(t *testing.T) *brokerFixture {
	f := startBrokerOperator(t, false)
	f.broker.Spec.StorageClass = new("fsat")
	create(t, f.broker)
	f.awaitStatus("ChildNotReady", `the storage class "fsat"`, "Pod queue-0 is not ready", "unbound")
	return f
}

// A Broker with a mistyped class can be created again once its PVC and its password are gone.
func testBrokerNamesAMistypedClass(t *testing.T) {
	f := newMistypedBroker(t)

	f.deleteBroker()
	f.delete(f.claim(0), &corev1.Secret{ObjectMeta: objectMeta(f.namespace, "queue-password")})
	f.broker = newBroker(f.namespace)
	create(t, f.broker)
	f.awaitMembers(3)
}

// Undoing the correction of a class would restore the typo, so the refusal has another way out.
func testCorrectedClassNamesTheWayOut(t *testing.T) {
	f := newMistypedBroker(t)

	f.change(`{"storageClass":"` + f.namespace + `"}`)
	f.awaitStatus("Refused", `never bound because the storage class "fsat" is wrong`,
		"delete the StatefulSet with --cascade=orphan, and then those PVCs and their pods")

	harness.Must(t, live.Delete(t.Context(), f.statefulSet(), client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	f.awaitStatus("ChildNotReady")
	f.delete(f.claim(0), f.pod(0))
	f.awaitMembers(3)
}

// A new Broker's class exists, but its PVC still has the mistyped one.
func testNewBrokerNamesAnOldClaim(t *testing.T) {
	f := newMistypedBroker(t)

	f.deleteBroker()
	f.broker = newBroker(f.namespace)
	create(t, f.broker)
	f.awaitStatus("ChildNotReady", "if it was never bound and has another class, delete it and its pod")

	f.delete(f.claim(0), f.pod(0))
	f.awaitMembers(3)
}

// deleteBroker returns once the Broker and its pods are gone.
func (f *brokerFixture) deleteBroker() {
	f.Helper()
	harness.Must(f, live.Delete(f.Context(), f.broker, client.PropagationPolicy(metav1.DeletePropagationForeground)))
	harness.Within(f, harness.Timeout, "the Broker is gone", func() bool {
		return apierrors.IsNotFound(reload(f.T, f.broker)) && len(f.pods()) == 0
	})
}

// A member stops only once it is empty. Its PVC stays, and it gets that PVC back when it returns.
func testBrokerDrainsBeforeItShrinks(t *testing.T) {
	f := newBrokerFixture(t, false)
	pods, claims := f.pods(), f.claims()
	f.app.isStuck.Store(true)

	f.change(`{"members":2}`)
	f.awaitStatus("Draining", "member 2")
	f.reconcileAgain()
	expect.Equal(t, "the pods during the drain", f.pods(), pods)

	f.app.isStuck.Store(false) // no event announces this
	f.awaitMembers(2)
	expect.Equal(t, "the PVCs after the drain", f.claims(), claims)

	f.change(`{"members":3}`)
	f.awaitMembers(3)
	expect.Equal(t, "the PVCs after the member's return", f.claims(), claims)
}

// An application that doesn't answer keeps all its members, but still gets a new image.
func testBrokerKeepsItsSizeWithoutAnAnswer(t *testing.T) {
	f := newBrokerFixture(t, false)
	f.app.isDown.Store(true)

	f.change(`{"members":1,"image":"example.com/broker:2"}`)

	f.awaitStatus("Retrying", "there is no quorum")
	set := f.statefulSet()
	expect.Equal(t, "the ready members", set.Status.ReadyReplicas, 3)
	expect.Equal(t, "the image", set.Spec.Template.Spec.Containers[0].Image, "example.com/broker:2")
}

// Growing the volumes replaces the StatefulSet. That restarts no pod, and cuts no drain short.
func testBrokerDrainSurvivesAReplacement(t *testing.T) {
	for _, reportLostClaims := range []bool{false, true} {
		f := newBrokerFixture(t, reportLostClaims)
		pods, claims := f.pods(), f.claims()
		f.app.isStuck.Store(true)

		f.change(`{"members":2,"storage":"2Gi"}`)

		f.awaitStatus("Draining")
		harness.Must(t, checkClaimSizes(t.Context(), live, f.namespace, "2Gi"), f.app.check(3))
		expect.Equal(t, "the pods", f.pods(), pods)
		expect.Equal(t, "the PVCs", f.claims(), claims)
	}
}

// Scaling the StatefulSet down by hand costs the application its quorum, so it cannot say how many
// members it needs. The Broker must remember that.
func testBrokerUndoesAScalingByHand(t *testing.T) {
	f := newBrokerFixture(t, false)
	f.app.isStuck.Store(true)
	f.change(`{"members":1}`)
	f.awaitStatus("Draining", "member 2")
	f.app.isDown.Store(true)

	for _, replicas := range []string{"1", "0"} {
		mergePatch(t, f.statefulSet(), `{"spec":{"replicas":`+replicas+`}}`)
		harness.Eventually(t, "the size after a scaling to "+replicas, func() error {
			return checkEqual(*f.statefulSet().Spec.Replicas, 3)
		})
	}

	f.app.isDown.Store(false)
	f.app.isStuck.Store(false)
	f.awaitMembers(1)
}

// A restored Broker has no status, so it starts too few members for a quorum, and says what to do.
func testRestoredBrokerSaysToSetMembersBack(t *testing.T) {
	f := newBrokerFixture(t, false)
	claims := f.claims()
	f.app.isStuck.Store(true)
	f.change(`{"members":1}`)
	f.awaitStatus("Draining")

	f.app.isDown.Store(true)
	f.deleteBroker()
	f.broker = &api.Broker{Namespace: f.namespace, Name: "queue", Spec: f.broker.Spec}
	create(t, f.broker)
	f.awaitStatus("Retrying", "there is no quorum", "set spec.members back")

	f.change(`{"members":3}`)
	f.awaitObserved(func(set *appsv1.StatefulSet) bool { return set.Status.ReadyReplicas == 3 })
	f.app.isDown.Store(false)
	triggerReconcile(t, f.broker)
	f.awaitMembers(3)
	expect.Equal(t, "the PVCs", f.claims(), claims)
}

// An application that hangs occupies a worker until its call times out, so there must be several.
func testHangingBrokersDelayNoOther(t *testing.T) {
	var hanging atomic.Int32
	var hasOvertaken atomic.Bool
	rebalance := func(ctx context.Context, broker *api.Broker) (int32, error) {
		if broker.Name == "healthy" {
			hasOvertaken.CompareAndSwap(false, hanging.Load() == 3)
			return 1, nil
		}
		hanging.Add(1)
		defer hanging.Add(-1)
		<-ctx.Done()
		return 0, ctx.Err()
	}
	namespace := createNamespace(t)
	create(t, newStorageClass(namespace))
	startManager(t.Context(), t, optionsFor(namespace), nil, func(mgr ctrl.Manager) error {
		r := &patterns.BrokerReconciler{Client: mgr.GetClient(), Rebalance: rebalance}
		return r.SetupWithManager(mgr)
	})

	var broker *api.Broker
	for _, name := range []string{"first", "second", "third", "healthy"} {
		broker = newBroker(namespace)
		broker.Name, broker.Spec.Members = name, 1
		create(t, broker)
	}

	harness.Within(t, harness.Timeout, "the healthy Broker is reconciled while three others hang", func() bool {
		triggerReconcile(t, broker)
		return hasOvertaken.Load()
	})
}

// Scaling up can be undone even if the new member cannot start.
func testBrokerDropsAMemberThatNeverStarted(t *testing.T) {
	f := newBrokerFixture(t, false)
	unbound := f.claim(3)
	unbound.Spec = f.statefulSet().Spec.VolumeClaimTemplates[0].Spec
	unbound.Spec.StorageClassName = new("missing")
	create(t, unbound)
	f.change(`{"members":4}`)
	f.awaitStatus("ChildNotReady", "Pod queue-3 is not ready")

	f.change(`{"members":3}`)

	f.awaitMembers(3)
}

// While the storage class refuses the new size, the StatefulSet gets no other change either.
func testRefusedGrowthHoldsBackRollouts(t *testing.T) {
	f := newBrokerFixture(t, false)
	image := func() string { return f.statefulSet().Spec.Template.Spec.Containers[0].Image }
	mergePatch(t, newStorageClass(f.namespace), `{"allowVolumeExpansion":false}`)
	harness.Within(t, harness.Timeout, "the server refuses an expansion", func() bool {
		grow := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}`))
		return apierrors.IsForbidden(live.Patch(t.Context(), f.claim(0), grow, client.DryRunAll))
	})

	f.change(`{"storage":"2Gi","image":"example.com/broker:2"}`)
	f.awaitStatus("Refused", "data-queue-0", "set the size back to 1Gi", "rollouts and scaling wait")
	expect.Equal(t, "the image while the growth is refused", image(), "example.com/broker:1")

	f.change(`{"storage":"1Gi"}`)
	f.awaitMembers(3)
	expect.Equal(t, "the image after the growth is undone", image(), "example.com/broker:2")
}

// A new Broker of the same name gets the old PVCs and their password, but never a new password.
func testNewBrokerGetsTheOldData(t *testing.T) {
	f := newBrokerFixture(t, false)
	claims, secrets := f.claims(), f.uids(&corev1.SecretList{})

	f.deleteBroker()
	f.broker = newBroker(f.namespace)
	create(t, f.broker)
	f.awaitMembers(3)
	expect.Equal(t, "the PVCs", f.claims(), claims)
	expect.Equal(t, "the Secrets", f.uids(&corev1.SecretList{}), secrets)

	time.Sleep(time.Second) // the PVCs must be older than the next Broker, and timestamps count seconds
	f.deleteBroker()
	f.delete(&corev1.Secret{ObjectMeta: objectMeta(f.namespace, "queue-password")})
	f.broker = newBroker(f.namespace)
	create(t, f.broker)
	f.awaitStatus("DataMissing", "queue-password")

	// The message must also name the PVCs once the loss is recorded, and they are no longer listed.
	f.change(`{"config":"new"}`)
	f.awaitStatus("DataMissing", "old password in the PVCs data-queue-<ordinal>", "delete them too to start afresh")
}

// loseClaim deletes a member's PVC and its pod, and returns once Kubernetes has made an empty PVC.
func (f *brokerFixture) loseClaim(ordinal int) {
	f.Helper()
	claim := f.claim(ordinal)
	lost := f.claims()[claim.Name]
	f.delete(claim, f.pod(ordinal))

	harness.Within(f, harness.Timeout, "the member has a new PVC", func() bool {
		uid, exists := f.claims()[claim.Name]
		return exists && uid != lost
	})
}

// By default, a member that has lost its PVC starts again on an empty one.
func testBrokerMemberIsReseeded(t *testing.T) {
	f := newBrokerFixture(t, false)

	f.loseClaim(1)

	f.change(`{"config":"new"}`)
	f.awaitMembers(3)
}

// With ReportLostClaims, the empty PVC that Kubernetes makes counts as lost until it is given up.
func testBrokerReportsALostClaim(t *testing.T) {
	f := newBrokerFixture(t, true)

	f.loseClaim(1)

	f.change(`{"config":"new"}`)
	message := f.awaitStatus("DataMissing", "data-queue-1", "wherry.dev/give-up=")
	_, value, _ := strings.Cut(message, "wherry.dev/give-up=")
	mergePatch(t, f.broker, `{"metadata":{"annotations":{"wherry.dev/give-up":"`+value+`"}}}`)
	f.awaitMembers(3)
}

// A Broker from before ReportLostClaims needs Adopt for its PVCs. That restarts no member, and does
// not hide a later loss.
func testExistingBrokerAdoptsItsClaims(t *testing.T) {
	f := newBrokerFixture(t, false)
	pods, claims := f.pods(), f.claims()
	f.stopOperator()
	f.startOperator(true)
	f.awaitStatus("NameTaken", "data-queue-0")
	f.stopOperator()

	harness.Must(t, f.applyDataWithAdopt())

	f.startOperator(true)
	f.awaitMembers(3)
	expect.Equal(t, "the pods", f.pods(), pods)
	expect.Equal(t, "the PVCs", f.claims(), claims)

	f.stopOperator()
	f.loseClaim(1)
	_, reason, message := keep.StateOf(f.applyDataWithAdopt())
	expect.Equal(t, "the reason after a loss", reason, "DataMissing")
	expect.Contains(t, "the message after a loss", message, "data-queue-1")
}

// applyDataWithAdopt applies the password and the PVCs as the example does with ReportLostClaims,
// but adds Adopt to the PVCs' rules.
func (f *brokerFixture) applyDataWithAdopt() error {
	f.Helper()
	harness.Must(f, reload(f.T, f.broker))
	password := &corev1.Secret{ObjectMeta: objectMeta(f.namespace, "queue-password")}
	all := []client.Object{keep.With(password, keep.Once, keep.Retain)}

	set := f.statefulSet()
	for ordinal := range 3 {
		claim, template := f.claim(ordinal), set.Spec.VolumeClaimTemplates[0]
		claim.Labels, claim.Annotations, claim.Spec = set.Spec.Selector.MatchLabels, template.Annotations, template.Spec
		all = append(all, keep.With(claim, keep.Once, keep.Retain, keep.Adopt))
	}

	children := keep.Children{
		FieldOwner: "broker-controller",
		Kinds:      []client.ObjectList{&corev1.SecretList{}, &corev1.PersistentVolumeClaimList{}},
	}
	return children.Apply(f.Context(), live, f.broker, all...)
}

func testSettledBrokerReadsNoPodOrClaim(t *testing.T) {
	for _, reportLostClaims := range []bool{false, true} {
		f := newBrokerFixture(t, reportLostClaims)
		f.reconcileAgain()
		before := f.requests.Load()

		f.reconcileAgain()

		expect.Equal(t, fmt.Sprint("new requests with ReportLostClaims=", reportLostClaims), f.requests.Load()-before, 0)
	}
}

// No fault stalls the first creation, stops a member that holds data, or loses a PVC or the password.
func testBrokerWithFaults(t *testing.T, reportLostClaims bool) {
	if testing.Short() {
		t.Skip("it takes about a minute, because each step restarts pods: make test-long runs it")
	}
	broker, app := newBroker("default"), &fakeBroker{}
	isReady := func(ctx context.Context, c client.Client) error {
		var stored api.Broker
		err := c.Get(ctx, client.ObjectKeyFromObject(broker), &stored)
		if err == nil && !meta.IsStatusConditionTrue(stored.Status.Conditions, "Ready") {
			return fmt.Errorf("the Broker is not ready: %+v", stored.Status.Conditions)
		}
		return err
	}

	explore(t, fault.Scenario{
		Setup: app.controller(reportLostClaims),
		Reset: app.reset,
		Steps: []fault.Step{
			func(ctx context.Context, c client.Client) error {
				return errors.Join(c.Create(ctx, newStorageClass("default")), c.Create(ctx, broker.DeepCopy()))
			},
			fault.Patch(broker, `{"spec":{"members":1,"storage":"2Gi","config":"new"}}`),
			func(ctx context.Context, c client.Client) error {
				return errors.Join(isReady(ctx, c), c.Delete(ctx, broker.DeepCopy()))
			},
		},
		Check: func(ctx context.Context, c client.Client) error {
			password := client.ObjectKey{Namespace: "default", Name: "queue-password"}
			return errors.Join(app.check(1), checkClaimSizes(ctx, c, "default", "2Gi"), c.Get(ctx, password, &corev1.Secret{}))
		},
	})
}
