// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/metrics/server"
)

const (
	minTerminatingTime = 5 * time.Second // the minimum time for which a finalizer keeps the namespace
	minRuns            = 3               // of a failing reconcile in that time
	maxRuns            = 15              // the delay doubles after each attempt, so there cannot be more in two minutes
	writeEvery         = 250 * time.Millisecond
)

// deployer creates a Deployment for each Widget, and counts the reconciles.
type deployer struct {
	client.Client
	mu     sync.Mutex
	runs   map[types.NamespacedName]int
	failed map[types.NamespacedName]error
}

func (d *deployer) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	err := d.deploy(ctx, req)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.runs[req.NamespacedName]++
	d.failed[req.NamespacedName] = err
	return ctrl.Result{}, err
}

func (d *deployer) deploy(ctx context.Context, req ctrl.Request) error {
	w := &Widget{}
	if err := d.Get(ctx, req.NamespacedName, w); err != nil {
		return client.IgnoreNotFound(err)
	}

	labels := map[string]string{"app": w.Name}
	deployment := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: w.Name, Labels: labels},
	}
	deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	deployment.Spec.Template.Labels = labels
	deployment.Spec.Template.Spec.Containers = []corev1.Container{{Name: "c", Image: "i"}}
	if err := ctrl.SetControllerReference(w, deployment, d.Scheme()); err != nil {
		return err
	}

	switch err := d.Get(ctx, req.NamespacedName, &appsv1.Deployment{}); {
	case err == nil:
		return nil
	case !apierrors.IsNotFound(err):
		return err
	}
	return d.Create(ctx, deployment)
}

// takeRuns returns the number of reconciles of a key and the last error, and resets the number.
func (d *deployer) takeRuns(key types.NamespacedName) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.runs[key]
	d.runs[key] = 0
	return n, d.failed[key]
}

func (d *deployer) runCount(key types.NamespacedName) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.runs[key]
}

// eventPosts counts the requests that create events about a namespace.
type eventPosts struct {
	namespace string
	next      http.RoundTripper
	n         atomic.Int32
}

func (e *eventPosts) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodPost && strings.HasSuffix(req.URL.Path, "/namespaces/"+e.namespace+"/events") {
		e.n.Add(1)
	}
	return e.next.RoundTrip(req)
}

// TestTerminatingNamespace checks a manager while a namespace is being deleted. A refused create
// must not be visible in reads, events are dropped without retries, and the failing reconcile is
// retried less and less often. All other writes work. Then the namespace and its objects are
// deleted, handlers get the events, and a new namespace of that name is empty.
func TestTerminatingNamespace(t *testing.T) {
	ns := createNamespace(t)
	posts := &eventPosts{namespace: ns}
	cfg := rest.CopyConfig(config)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		posts.next = next
		return posts
	})
	mgr, err := ctrl.NewManager(cfg, ctrl.Options{Scheme: scheme, Metrics: server.Options{BindAddress: "0"}})
	must(t, err)
	c := mgr.GetClient()
	d := &deployer{Client: c, runs: map[types.NamespacedName]int{}, failed: map[types.NamespacedName]error{}}
	must(t, ctrl.NewControllerManagedBy(mgr).
		For(&Widget{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Owns(&appsv1.Deployment{}).
		Complete(d))
	runManager(t, mgr)

	// The finalizers keep both objects, and thus the namespace, after its deletion.
	widget := typedWidget.object(ns, "web")
	for _, obj := range []client.Object{typedConfigMap.object(ns, "settings"), widget} {
		obj.SetFinalizers([]string{finalizer})
		must(t, c.Create(t.Context(), obj))
	}
	key := client.ObjectKeyFromObject(widget)
	eventually(t, timeout, "the Deployment exists", func() bool {
		return c.Get(t.Context(), key, &appsv1.Deployment{}) == nil
	})
	eventsByKind := map[string]*eventLog{}
	for _, form := range []kindForm{typedConfigMap, typedWidget, typedDeployment} {
		eventsByKind[form.kind.Kind] = recordEvents(t, mgr, form, nil)
	}

	// Delete the namespace, and keep writing while it terminates.
	original := &corev1.Namespace{}
	must(t, c.Get(t.Context(), types.NamespacedName{Name: ns}, original))
	_, _ = d.takeRuns(key) // count from here
	began := time.Now()
	must(t, c.Delete(t.Context(), original.DeepCopy()))
	recorded := writeIntoTerminating(t, mgr, ns, func() bool {
		// The reconcile fails after the namespace controller has deleted the Deployment, which
		// takes some time.
		needsMoreRuns := d.runCount(key) < minRuns && time.Since(began) < timeout
		return time.Since(began) < minTerminatingTime || needsMoreRuns
	})

	runs, lastErr := d.takeRuns(key)
	t.Logf("%d runs, %d events recorded, %d sent", runs, recorded, posts.n.Load())
	if runs > maxRuns || runs < minRuns {
		t.Errorf("the reconcile ran %d times in %s, want %d to %d", runs, time.Since(began), minRuns, maxRuns)
	}
	if !apierrors.HasStatusCause(lastErr, corev1.NamespaceTerminatingCause) {
		t.Errorf("the reconcile failed with %v, want the cause NamespaceTerminating", lastErr)
	}
	if n := posts.n.Load(); n == 0 || int(n) > recorded {
		t.Errorf("%d events were recorded and sent %d times, want no retries", recorded, n)
	}

	finishDeletion(t, c, ns, eventsByKind)
	checkRecreatedNamespace(t, c, original)
}

// writeIntoTerminating creates, updates and records an event in the namespace as long as keepGoing
// returns true. It returns the number of recorded events.
func writeIntoTerminating(t *testing.T, mgr manager.Manager, ns string, keepGoing func() bool) (events int) {
	c, ctx := mgr.GetClient(), t.Context()
	recorder := mgr.GetEventRecorder("test")
	for ; keepGoing(); time.Sleep(writeEvery) {
		checkCreateIsRefused(t, c, ns)
		round := fmt.Sprint("round ", events)

		// The namespace controller may set the deletionTimestamp between the read and the write.
		cm, key := &corev1.ConfigMap{}, client.ObjectKey{Namespace: ns, Name: "settings"}
		must(t, retry.RetryOnConflict(retry.DefaultBackoff, func() error {
			must(t, c.Get(ctx, key, cm))
			cm.Data = map[string]string{"round": round}
			return c.Update(ctx, cm)
		}))
		must(t, c.Get(ctx, key, cm))
		expect.Equal(t, "data after Update", cm.Data["round"], round)

		widget := typedWidget.object(ns, "web").(*Widget)
		must(t, c.Status().Patch(ctx, widget, mergePatch(`{"status":{"phase":%q}}`, round)))
		must(t, c.Get(ctx, client.ObjectKeyFromObject(widget), widget))
		expect.Equal(t, "phase after Patch", widget.Status.Phase, round)

		recorder.Eventf(cm, nil, corev1.EventTypeNormal, "Going", "Wait", "%s", round)
		events++
	}
	return events
}

// checkCreateIsRefused checks that a Create in a terminating namespace leaves no trace in reads.
func checkCreateIsRefused(t *testing.T, c client.Client, ns string) {
	cached := &corev1.Namespace{}
	must(t, c.Get(t.Context(), types.NamespacedName{Name: ns}, cached))
	expect.Equal(t, "the cached namespace is terminating", cached.DeletionTimestamp != nil, true)

	err := c.Create(t.Context(), typedConfigMap.object(ns, "refused"))

	if !apierrors.IsForbidden(err) || !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		t.Errorf("Create returned %v, want Forbidden with the cause NamespaceTerminating", err)
	}
	expect.Equal(t, "Get finds the refused object", typedConfigMap.exists(t, c, ns, "refused"), false)
	keys := typedConfigMap.listKeys(t, c, client.InNamespace(ns))
	if len(keys) != 1 || strings.TrimSuffix(keys[0], " (deleting)") != ns+"/settings" {
		t.Errorf("the cached ConfigMaps are %v, want only settings", keys)
	}
}

// finishDeletion removes the finalizers, and checks that reads and handlers see all objects go.
func finishDeletion(t *testing.T, c client.Client, ns string, eventsByKind map[string]*eventLog) {
	must(t, c.Patch(t.Context(), typedConfigMap.object(ns, "settings"), removeFinalizers))
	must(t, c.Patch(t.Context(), typedWidget.object(ns, "web"), removeFinalizers))

	expect.Equal(t, "Get finds the ConfigMap", typedConfigMap.exists(t, c, ns, "settings"), false)
	expect.Equal(t, "Get finds the Widget", typedWidget.exists(t, c, ns, "web"), false)
	eventually(t, timeout, "the namespace is gone", func() bool {
		return apierrors.IsNotFound(c.Get(t.Context(), types.NamespacedName{Name: ns}, &corev1.Namespace{}))
	})
	names := map[string]string{"ConfigMap": "settings", "Widget": "web", "Deployment": "web"}
	for kind, name := range names {
		eventually(t, timeout, "the handler got the deletion of the "+kind, func() bool {
			return eventsByKind[kind].contains("delete " + ns + "/" + name)
		})
	}
}

// checkRecreatedNamespace checks that a new namespace with the same name shows nothing of the old.
func checkRecreatedNamespace(t *testing.T, c client.Client, old *corev1.Namespace) {
	recreated := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: old.Name}}
	must(t, c.Create(t.Context(), recreated))
	if recreated.UID == old.UID {
		t.Error("the new namespace has the old UID")
	}

	cached := &corev1.Namespace{}
	must(t, c.Get(t.Context(), types.NamespacedName{Name: old.Name}, cached))
	expect.Equal(t, "UID of the cached namespace", cached.UID, recreated.UID)
	expect.Equal(t, "deletionTimestamp of the cached namespace", cached.DeletionTimestamp, nil)
	for _, form := range []kindForm{typedConfigMap, typedWidget, typedDeployment} {
		keys := form.listKeys(t, c, client.InNamespace(old.Name))
		expect.Equal(t, form.String()+" in the new namespace", keys, nil)
	}
}
