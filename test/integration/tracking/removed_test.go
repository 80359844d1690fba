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
	"github.com/wherry-dev/wherry/controller/reconcile"
)

const monitorCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: monitors.%[1]s}, spec: {
	group: %[1]s, scope: Namespaced, names: {kind: Monitor, plural: monitors},
	versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`

func (f *fixture) parse(format, group string) *unstructured.Unstructured {
	obj := &unstructured.Unstructured{}
	f.must(yaml.Unmarshal(fmt.Appendf(nil, format, group), obj))
	return obj
}

// The operator keeps a Monitor for its Site if that kind is installed.
func TestCRDIsRemoved(t *testing.T) {
	t.Parallel()
	for name, cached := range map[string]bool{"cached": true, "live": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			group := f.ns + ".example.com"
			list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": group + "/v1", "kind": "MonitorList"}}
			monitors := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{list}}
			monitor := f.parse(`{apiVersion: %s/v1, kind: Monitor, metadata: {name: a}}`, group)
			monitor.SetNamespace(f.ns)

			var result atomic.Value
			f.operate(ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{Unstructured: cached}}}, func(mgr ctrl.Manager) error {
				work := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
					readErr := mgr.GetClient().Get(ctx, client.ObjectKeyFromObject(monitor), monitor.DeepCopy())
					err := monitors.Apply(ctx, mgr.GetClient(), f.site.DeepCopyObject().(*Site), monitor.DeepCopy())
					if meta.IsNoMatchError(readErr) && meta.IsNoMatchError(err) {
						result.Store("no match")
					} else {
						result.Store(fmt.Sprint("error: ", err))
					}
					if meta.IsNoMatchError(err) {
						return ctrl.Result{}, nil // no retry: TrackReads must notice the installation
					}
					return ctrl.Result{}, err
				})
				return ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(work)
			})
			lastResult := func() string { return fmt.Sprint(result.Load()) }
			f.eventually(lastResult, "no match")
			for range 2 {
				f.must(live.Create(t.Context(), f.parse(monitorCRD, group)))
				f.eventually(lastResult, "error: <nil>")
				f.must(live.Get(t.Context(), client.ObjectKeyFromObject(monitor), monitor.DeepCopy()))
				f.must(live.Delete(t.Context(), f.parse(monitorCRD, group)))
				f.eventually(lastResult, "no match")
			}
		})
	}
}
