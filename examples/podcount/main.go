// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command podcount labels each ReplicaSet with the number of its pods. It changes nothing else, so it can run beside the controller
// that keeps those pods.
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
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// podCounter labels each ReplicaSet with the number of its pods.
type podCounter struct{ client.Client }

func (r *podCounter) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var rs appsv1.ReplicaSet
	if err := r.Get(ctx, req.NamespacedName, &rs); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	var pods corev1.PodList
	if err := r.List(ctx, &pods, client.InNamespace(rs.Namespace), client.MatchingLabels(rs.Spec.Selector.MatchLabels)); err != nil {
		return ctrl.Result{}, err
	}
	count := strconv.Itoa(len(slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return !metav1.IsControlledBy(&pod, &rs) })))
	if rs.Labels["pod-count"] == count {
		return ctrl.Result{}, nil
	}
	before := rs.DeepCopy()
	metav1.SetMetaDataLabel(&rs.ObjectMeta, "pod-count", count)
	return ctrl.Result{}, r.Patch(ctx, &rs, client.MergeFrom(before))
}

func run(ctx context.Context, cfg *rest.Config) error {
	mgr, err := ctrl.NewManager(cfg, ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		return err
	}
	// GetAPIReader asks the API server, so it works before the manager has started. This read fails early if we have no access.
	if err := mgr.GetAPIReader().List(ctx, &appsv1.ReplicaSetList{}, client.Limit(1)); err != nil {
		return err
	}
	// GetClient reads from the cache and writes to the API server. Owns reconciles a ReplicaSet when one of its pods changes.
	counter := &podCounter{mgr.GetClient()}
	if err := ctrl.NewControllerManagedBy(mgr).For(&appsv1.ReplicaSet{}).Owns(&corev1.Pod{}).Complete(counter); err != nil {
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
