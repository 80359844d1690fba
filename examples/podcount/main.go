// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command podcount labels each ReplicaSet with the number of its pods. It changes nothing else, so
// it can run alongside the controller that manages those pods.
package main

import (
	"context"
	"log"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// podCounter labels each ReplicaSet with the number of its pods.
type podCounter struct{ client.Client }

// Reconcile brings the label of one ReplicaSet up to date. The request has only the ReplicaSet's
// namespace and name, so Reconcile starts by reading the current state.
func (r *podCounter) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var rs appsv1.ReplicaSet
	if err := r.Get(ctx, req.NamespacedName, &rs); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err) // a deleted ReplicaSet needs no label
	}

	// Labels can also match other pods, so count only those that this ReplicaSet controls.
	var pods corev1.PodList
	selector := client.MatchingLabels(rs.Spec.Selector.MatchLabels)
	if err := r.List(ctx, &pods, client.InNamespace(rs.Namespace), selector); err != nil {
		return ctrl.Result{}, err
	}
	isForeign := func(pod corev1.Pod) bool { return !metav1.IsControlledBy(&pod, &rs) }
	count := strconv.Itoa(len(slices.DeleteFunc(pods.Items, isForeign)))
	if rs.Labels["pod-count"] == count {
		return ctrl.Result{}, nil
	}

	// The patch has only the difference from the copy, so it overwrites no other field.
	before := rs.DeepCopy()
	metav1.SetMetaDataLabel(&rs.ObjectMeta, "pod-count", count)
	return ctrl.Result{}, r.Patch(ctx, &rs, client.MergeFrom(before))
}

// run starts a manager with one controller, and blocks until ctx ends.
func run(ctx context.Context, cfg *rest.Config) error {
	noMetrics := metricsserver.Options{BindAddress: "0"}
	mgr, err := manager.New(cfg, manager.Options{Metrics: noMetrics})
	if err != nil {
		return err
	}

	// GetAPIReader asks the API server, so it works before the manager has started. This read fails
	// early if we have no access.
	if err := mgr.GetAPIReader().List(ctx, &appsv1.ReplicaSetList{}, client.Limit(1)); err != nil {
		return err
	}

	// GetClient reads from the cache and writes to the API server. Owns reconciles a ReplicaSet
	// when one of its pods changes.
	counter := &podCounter{mgr.GetClient()}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&appsv1.ReplicaSet{}).
		Owns(&corev1.Pod{}).
		Complete(counter)
	if err != nil {
		return err
	}

	return mgr.Start(ctx)
}

func main() {
	ctrl.SetLogger(zap.New())
	if err := run(ctrl.SetupSignalHandler(), ctrl.GetConfigOrDie()); err != nil {
		log.Fatal(err)
	}
}
