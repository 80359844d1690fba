// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/webhook/local"
)

// WidgetV2List is the list type of WidgetV2.
type WidgetV2List struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []WidgetV2 `json:"items"`
}

// DeepCopyObject is usually generated.
func (l *WidgetV2List) DeepCopyObject() runtime.Object {
	c := *l
	c.Items = append([]WidgetV2(nil), l.Items...)
	return &c
}

// TestStartThatNeedsItsOwnConversion checks a manager that caches objects stored in another
// version. Listing them needs the manager's own webhook, before any cache is synced, and also
// without leadership. See issue 1685 of controller-runtime.
func TestStartThatNeedsItsOwnConversion(t *testing.T) {
	live := newClient(t)
	createWidgetInV1(t, live)

	for _, isStandby := range []bool{false, true} {
		t.Run(fmt.Sprintf("waits for leadership %v", isStandby), func(t *testing.T) {
			options := managerOptions(port)
			options.LeaderElection, options.LeaderElectionID = isStandby, "conversion"
			if isStandby {
				holdLease(t, live, options.LeaderElectionID)
			}
			m := newConvertingManager(t, options)
			reconciled := addControllerForV2(t, m)

			// A process that is not ready gets no conversion requests, so readiness must not wait
			// for this kind.
			err := manager.CacheSyncedCheck(m, &WidgetV2{})(httptest.NewRequest("GET", "/readyz", nil))
			expect.ErrorIs(t, "readiness check before the cache has synced", err, nil)

			runInBackground(t, m)

			awaitWidgetCachedInV2(t, m)
			if isStandby {
				expect.Equal(t, "reconciled without leadership", closesWithin(reconciled, time.Second), false)
			} else {
				expect.Equal(t, "reconciled", closesWithin(reconciled, timeout), true)
			}
		})
	}
}

// TestConversionsOfALocalProcess checks that the API server uses a process outside the cluster for
// conversions before the caches of that process start, although the definition contains another
// webhook. Afterwards the definition must be unchanged, whether or not the process was the leader.
func TestConversionsOfALocalProcess(t *testing.T) {
	live := newClient(t)
	createWidgetInV1(t, live)
	for _, leads := range []bool{false, true} {
		t.Run(fmt.Sprintf("leads %v", leads), func(t *testing.T) { convertLocally(t, live, leads) })
	}
}

func convertLocally(t *testing.T, live client.Client, leaderElection bool) {
	localPort := freePort(t) // nothing listens on the port that the CRD names
	options := managerOptions(localPort)
	options.LeaderElection, options.LeaderElectionID = leaderElection, "local-conversion"
	options.LeaderElectionReleaseOnCancel = true
	m := newConvertingManager(t, options)
	must(t, m.Add(&local.Conversions{
		Client:      m.GetClient(),
		Server:      m.GetWebhookServer(),
		Address:     fmt.Sprintf("127.0.0.1:%d", localPort),
		CABundle:    certificate.CABundle,
		Definitions: []string{"widgets.example.com"},
	}))
	_, err := m.GetCache().GetInformer(t.Context(), &WidgetV2{}, cache.BlockUntilSynced(false))
	must(t, err)

	stop := runInBackground(t, m)
	awaitWidgetCachedInV2(t, m)
	expect.Equal(t, "elected", closesWithin(m.Elected(), timeout), true)
	stop()

	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")
	must(t, live.Get(t.Context(), client.ObjectKey{Name: "widgets.example.com"}, crd))
	url, _, _ := unstructured.NestedString(crd.Object, "spec", "conversion", "webhook", "clientConfig", "url")
	expect.Equal(t, "URL of the CRD after the stop", url, webhookURL("/convert"))
	expect.Equal(t, "annotations of the CRD after the stop", crd.GetAnnotations(), nil)
}

// newConvertingManager returns a manager that converts Widgets, and can cache them in v2.
func newConvertingManager(t *testing.T, options manager.Options) manager.Manager {
	listKind := schema.GroupVersionKind{Group: widgetKind.Group, Version: "v2", Kind: "WidgetList"}
	options.Scheme.AddKnownTypeWithName(listKind, &WidgetV2List{})
	options.LeaderElectionNamespace = "default"
	m, err := manager.New(config, options)
	must(t, err)
	must(t, builder.WebhookManagedBy(m, &WidgetV1{}).WithConverter(widgetConverter()).Complete())
	return m
}

// addControllerForV2 adds a controller that fills its cache even without leadership. Its first
// reconcile closes the returned channel.
func addControllerForV2(t *testing.T, m manager.Manager) <-chan struct{} {
	reconciled := make(chan struct{})
	report := sync.OnceFunc(func() { close(reconciled) })
	must(t, ctrl.NewControllerManagedBy(m).
		For(&WidgetV2{}).
		WithOptions(controller.Options{SkipNameValidation: new(true), EnableWarmup: new(true)}).
		Complete(reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			report()
			return reconcile.Result{}, nil
		})))
	return reconciled
}

// createWidgetInV1 creates a Widget of size 3 in the storage version, which needs no conversion.
func createWidgetInV1(t *testing.T, c client.Client) {
	stored := newWidget("v1", "stored-long-ago", fields{"size": int64(3)})
	must(t, c.Create(t.Context(), stored))
	t.Cleanup(func() { _ = c.Delete(context.WithoutCancel(t.Context()), stored) })
}

// awaitWidgetCachedInV2 waits until the manager's cache has the Widget of createWidgetInV1.
func awaitWidgetCachedInV2(t *testing.T, m manager.Manager) {
	t.Helper()
	key := client.ObjectKey{Namespace: "default", Name: "stored-long-ago"}
	eventually(t, "the cache has the Widget", func() error {
		var w WidgetV2
		err := m.GetCache().Get(t.Context(), key, &w)
		if err == nil && w.Spec.Millis != 3000 {
			return fmt.Errorf("it was converted to %+v, want 3000 millis", w.Spec)
		}
		return err
	})
}

func closesWithin(done <-chan struct{}, limit time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// holdLease creates a lease that another process holds for a long time.
func holdLease(t *testing.T, c client.Client, name string) {
	t.Helper()
	l := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity:       ptr.To("another"),
			LeaseDurationSeconds: ptr.To[int32](3600),
			RenewTime:            ptr.To(metav1.NowMicro()),
		},
	}
	createForTest(t, c, l)
}
