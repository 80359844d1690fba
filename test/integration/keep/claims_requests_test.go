// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// These tests cover what the guard of a StatefulSet's claims sends to the server.

// pvcReads counts the lists of PVCs, and the PVCs that they return.
type pvcReads struct{ lists, items int }

// clientCountingPVCs returns a client that adds its lists of PVCs to reads.
func (f *fixture) clientCountingPVCs(reads *pvcReads) client.Client {
	return f.interceptedClient(interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			err := c.List(ctx, list, opts...)
			if pvcs, ok := list.(*unstructured.UnstructuredList); ok && pvcs.GetKind() == "PersistentVolumeClaimList" {
				reads.lists++
				reads.items += len(pvcs.Items)
			}
			return err
		},
	})
}

// otherPVCs is the number of PVCs that createOtherPVCs creates.
const otherPVCs = 5

// createOtherPVCs creates PVCs that belong to other applications.
func (f *fixture) createOtherPVCs() {
	for i := range otherPVCs {
		f.create(f.volume(fmt.Sprint("other-", i)))
	}
}

func (f *fixture) wantPVCReads(got pvcReads, wantLists, wantItems int) {
	f.Helper()
	expect.Equal(f.T, "lists of PVCs", got.lists, wantLists)
	expect.Equal(f.T, "listed PVCs", got.items, wantItems)
}

// PVCs are listed by the selector's labels, so that the traffic does not depend on other
// applications' PVCs.
func TestStatefulSetReadsOnlyItsOwnClaims(t *testing.T) {
	for name, test := range map[string]struct {
		prepare              func(*fixture) (otherChildren []client.Object)
		wantLists, wantItems int
	}{
		"a first creation": {wantLists: 2, wantItems: 0, prepare: func(*fixture) []client.Object { return nil }},
		"a rollout": {wantLists: 1, wantItems: 3, prepare: func(f *fixture) []client.Object {
			f.runBroker()
			return nil
		}},
		"a rollout with a missing claim": {wantLists: 2, wantItems: 3, prepare: func(f *fixture) []client.Object {
			f.runBroker()
			f.must(f.reconcileBroker(f.withPassword(f.broker(4, "db:1"))...))
			return nil
		}},
		"a rollout with an unlabelled claim": {wantLists: 2, wantItems: 3, prepare: func(f *fixture) []client.Object {
			f.runBroker()
			f.patch(f.claim(1), `{"metadata":{"labels":null}}`)
			return nil
		}},
		"a creation after a deletion": {wantLists: 1, wantItems: 3, prepare: func(f *fixture) []client.Object {
			f.runBroker()
			f.delete(f.broker(3, ""))
			return nil
		}},
		"a creation whose claims are children": {wantLists: 2, wantItems: 3, prepare: func(f *fixture) []client.Object {
			return []client.Object{retained(f.claim(0)), retained(f.claim(1)), retained(f.claim(2))}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.createOtherPVCs()
			children := append(test.prepare(f), f.withPassword(keep.With(f.broker(3, "db:2"), keep.Replace))...)
			var reads pvcReads

			f.must(f.reconcileSet(f.clientCountingPVCs(&reads), brokerSet, children...))

			f.wantBroker(3, "db:2")
			f.wantPVCReads(reads, test.wantLists, test.wantItems)
		})
	}
}

func TestClaimsWithoutLabelsCostOneMoreList(t *testing.T) {
	const members = 8
	f := newFixture(t)
	f.must(f.reconcileBroker(f.broker(members, "db:1")))
	for ordinal := range members {
		f.create(f.volume(fmt.Sprint("data-db-", ordinal)))
	}
	var reads pvcReads

	f.must(f.reconcileSet(f.clientCountingPVCs(&reads), brokerSet, f.broker(members, "db:2")))

	f.wantPVCReads(reads, 2, members)
}

// Kubernetes puts no labels on the claims of such a StatefulSet, so only their names identify them.
func TestSelectorWithoutMatchLabelsListsTheNamespaceOnce(t *testing.T) {
	f := newFixture(t)
	f.createOtherPVCs()
	broker := func(image string) client.Object {
		broker := f.broker(1, image)
		broker.Spec.Selector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: "Exists"}}}
		return broker
	}
	f.must(f.reconcileBroker(broker("db:1")))
	f.create(f.volume("data-db-0"))
	var reads pvcReads
	c := f.clientCountingPVCs(&reads)

	f.must(f.reconcileTimes(3, func(ctx context.Context) error { return brokerSet.Apply(ctx, c, f.site, broker("db:1")) })...)
	f.wantPVCReads(reads, 1, otherPVCs+1)

	f.startDeleting(f.volume("data-db-0"))
	f.wantState(f.reconcileBroker(broker("db:2")), "Reconciling/ChildDeleting")
}

// The client has no cache, so it can skip no apply. The controller starts without any memory.
func TestEachApplyOfAStatefulSetIsSentOnce(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	applies, images := 0, []string{"db:1", "db:1", "db:2"}
	c := f.observedClient(countApplies(&applies))

	f.must(f.reconcileTimes(len(images), func(ctx context.Context) error {
		image := images[0]
		images = images[1:]
		return withoutClaimsSet.Apply(ctx, c, f.site, f.broker(3, image))
	})...)

	expect.Equal(t, "applies in three reconciles", applies, 3)
}

func TestDeniedDryRunsHoldBackOnlyWhileAClaimIsTerminating(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	f.denyWrites("UPDATE", "statefulsets", f.getStatefulSet(), func(_ context.Context, req admission.Request) admission.Response {
		if req.DryRun != nil && *req.DryRun {
			return admission.Denied("no dry runs")
		}
		return admission.Allowed("")
	})

	f.must(f.reconcileBroker(f.broker(3, "db:1")))
	f.must(f.reconcileBroker(f.broker(3, "db:2")))
	f.wantBroker(3, "db:2")

	f.startDeleting(f.claim(1))
	f.wantState(f.reconcileBroker(f.broker(3, "db:3")), "Reconciling/ChildDeleting")
	f.wantBroker(3, "db:2")
}

// The wrapper encodes each patch, as one that logs its writes does.
func TestClientWrapperSeesNoFailedWriteAndNoDryRun(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	var dryRuns atomic.Int32
	mgr := f.newObservedManager(ctrl.Options{}, func(r *http.Request) {
		if r.URL.Query().Has("dryRun") {
			dryRuns.Add(1)
		}
	})
	wrapper := &failureCountingClient{Client: mgr.GetClient()}
	sync := func(ctx context.Context, site *Site) (ctrl.Result, error) {
		defer f.finishedReconciles.Add(1)
		return ctrl.Result{RequeueAfter: pollInterval}, withoutClaimsSet.Apply(ctx, wrapper, site, f.broker(3, "db:2"))
	}
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(statusReconciler(mgr.GetClient(), sync)))

	f.start(mgr)
	f.waitForReconciles(3)

	f.wantBroker(3, "db:2")
	expect.Equal(t, "failed writes", wrapper.failures.Load(), 0)
	expect.Equal(t, "dry runs", dryRuns.Load(), 0)
}

type failureCountingClient struct {
	client.Client
	failures atomic.Int32
}

func (c *failureCountingClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	_, err := patch.Data(obj)
	if err == nil {
		err = c.Client.Patch(ctx, obj, patch, opts...)
	}
	if err != nil {
		c.failures.Add(1)
	}
	return err
}

// Once the controller has applied a manifest, it takes the same apply for a no-op. That misses a
// webhook that only then begins to change the pod template, unless the manifest changes too or the
// operator restarts. These two cases are what the guard does promise.
func TestRestartByAWebhookWaitsAfterAnyChangeOfTheManifest(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	f.installWebhook("UPDATE", "statefulsets", func(_ context.Context, req admission.Request) admission.Response {
		if !strings.Contains(string(req.Object.Raw), "example.com/inject") {
			return admission.Allowed("")
		}
		response := admission.Allowed("")
		response.Patches = admission.PatchResponseFromRaw(
			[]byte(`{"spec":{"template":{"metadata":{}}}}`), []byte(`{"spec":{"template":{"metadata":{"annotations":{"sidecar":"1"}}}}}`)).Patches
		return response
	})
	f.waitUntilTrue("the webhook is active", func() bool {
		probe := f.getStatefulSet()
		probe.Annotations = map[string]string{"example.com/inject": "true"}
		return liveClient.Update(t.Context(), probe, client.DryRunAll) == nil && len(probe.Spec.Template.Annotations) > 0
	})
	f.startDeleting(f.claim(1))
	annotated := func() *appsv1.StatefulSet {
		broker := f.broker(3, "db:1")
		broker.Annotations = map[string]string{"example.com/inject": "true"}
		return broker
	}
	brokers := []client.Object{f.broker(3, "db:1"), annotated()}

	errs := f.reconcileTimes(len(brokers), func(ctx context.Context) error {
		broker := brokers[0]
		brokers = brokers[1:]
		return childSet(&appsv1.StatefulSetList{}, &corev1.SecretList{}).Apply(ctx, liveClient, f.site, broker)
	})

	f.must(errs[0])
	f.wantState(errs[1], "Reconciling/ChildDeleting")
	f.wantState(f.reconcileBroker(annotated()), "Reconciling/ChildDeleting")
}
