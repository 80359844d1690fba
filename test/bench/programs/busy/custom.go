// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"sync/atomic"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// measureAppEvents returns the cost of one App event, with a predicate that reads the status. kind
// is an empty App, either typed or unstructured.
func measureAppEvents(ctx context.Context, mgr ctrl.Manager, server string, kind client.Object) (probe.Figures, error) {
	statusChanged := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return readyPodsOf(e.ObjectOld) != readyPodsOf(e.ObjectNew)
	}}
	w := newWatcher()
	if err := ctrl.NewControllerManagedBy(mgr).For(kind, builder.WithPredicates(statusChanged)).Complete(w); err != nil {
		return nil, err
	}

	start(ctx, mgr)
	w.awaitIdle()
	return measureBurst(w, server, workload.AppBurst)
}

// readyPodsOf reads the status of a typed or unstructured App, which the server always sets.
func readyPodsOf(obj client.Object) int64 {
	if app, ok := obj.(*workload.App); ok {
		return int64(app.Status.ReadyPods)
	}
	status := obj.(*unstructured.Unstructured).Object["status"].(map[string]any)
	return status["readyPods"].(int64)
}

// measureLateHandler returns the cost of adding a handler to an already synced cache of CRDs and
// delivering every CRD to it.
func measureLateHandler(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	start(ctx, mgr)

	// Let GetInformer wait for the sync here, outside the measurement.
	informer, err := mgr.GetCache().GetInformer(ctx, &apiextensionsv1.CustomResourceDefinition{})
	if err != nil {
		return nil, err
	}

	var schemas atomic.Int64
	countSchemas := toolscache.ResourceEventHandlerFuncs{AddFunc: func(obj any) {
		schemas.Add(int64(len(obj.(*apiextensionsv1.CustomResourceDefinition).Spec.Versions)))
	}}
	return probe.Cost(1, func(int) error {
		registration, err := informer.AddEventHandler(countSchemas)
		if err != nil {
			return err
		}
		<-registration.HasSyncedChecker().Done()
		if schemas.Load() == 0 {
			return errors.New("the handler has got no CRD")
		}
		return nil
	})
}
