// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// monitorCRDFormat takes the API group. Each test has its own, so that it can change the CRD.
const monitorCRDFormat = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: monitors.%[1]s}
spec:
  group: %[1]s
  scope: Namespaced
  names: {kind: Monitor, plural: monitors}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`

func (f *fixture) newMonitorCRD() *unstructured.Unstructured {
	crd := &unstructured.Unstructured{}
	f.must(yaml.Unmarshal(fmt.Appendf(nil, monitorCRDFormat, f.ns+".example.com"), crd))
	return crd
}

func (f *fixture) newMonitor() *unstructured.Unstructured {
	monitor := &unstructured.Unstructured{}
	monitor.SetAPIVersion(f.ns + ".example.com/v1")
	monitor.SetKind("Monitor")
	monitor.SetNamespace(f.ns)
	monitor.SetName("a")
	return monitor
}

// An operator keeps a Monitor for its Site if that kind is installed. TrackReads must trigger a
// reconcile each time that the CRD is installed or removed.
func TestCRDIsRemoved(t *testing.T) {
	t.Parallel()
	for name, cached := range map[string]bool{"cached": true, "live": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			r := &monitorReconciler{site: f.site, monitor: f.newMonitor()}
			var options ctrl.Options
			options.Client.Cache = &client.CacheOptions{Unstructured: cached}
			f.startOperator(options, r.setUp)
			f.awaitValue(r.lastOutcome, "not installed")

			for range 2 {
				f.must(live.Create(t.Context(), f.newMonitorCRD()))
				f.awaitValue(r.lastOutcome, "applied")
				f.must(live.Get(t.Context(), client.ObjectKeyFromObject(r.monitor), f.newMonitor()))

				f.must(live.Delete(t.Context(), f.newMonitorCRD()))
				f.awaitValue(r.lastOutcome, "not installed")
			}
		})
	}
}

// monitorReconciler reads and applies a Monitor, and records how that went.
type monitorReconciler struct {
	client  client.Client
	site    *Site
	monitor *unstructured.Unstructured
	outcome atomic.Value
}

func (r *monitorReconciler) setUp(mgr ctrl.Manager) error {
	r.client = mgr.GetClient()
	return ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(r)
}

func (r *monitorReconciler) lastOutcome() string { return fmt.Sprint(r.outcome.Load()) }

func (r *monitorReconciler) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	list := &unstructured.UnstructuredList{}
	list.SetAPIVersion(r.monitor.GetAPIVersion())
	list.SetKind("MonitorList")
	monitors := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{list}}

	readErr := r.client.Get(ctx, client.ObjectKeyFromObject(r.monitor), r.monitor.DeepCopy())
	applyErr := monitors.Apply(ctx, r.client, r.site.DeepCopyObject().(*Site), r.monitor.DeepCopy())

	switch {
	case applyErr == nil:
		r.outcome.Store("applied")
	case meta.IsNoMatchError(readErr) && meta.IsNoMatchError(applyErr):
		r.outcome.Store("not installed")
	default:
		r.outcome.Store(applyErr.Error())
	}
	if meta.IsNoMatchError(applyErr) {
		return ctrl.Result{}, nil // no retry: TrackReads must notice the installation
	}
	return ctrl.Result{}, applyErr
}
