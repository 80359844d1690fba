// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// measureFirstMarkedList returns the cost of the first List by a field and a label, which includes
// building the label index.
func measureFirstMarkedList(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	list, err := prepareMarkedList(ctx, mgr)
	if err != nil {
		return nil, err
	}
	return probe.Cost(1, list)
}

// measureOccasionalMarkedList returns the mean cost of later Lists by a field and a label. To
// simulate a List that is called only now and then, a garbage collection frees the cache's decoded
// pods before each call.
func measureOccasionalMarkedList(ctx context.Context, mgr ctrl.Manager) (probe.Figures, error) {
	const calls = 10
	list, err := prepareMarkedList(ctx, mgr)
	if err != nil {
		return nil, err
	}
	if err := list(0); err != nil {
		return nil, err
	}

	mean := probe.Figures{}
	for range calls {
		figures, err := probe.Cost(1, list) // collects the garbage before it measures
		if err != nil {
			return nil, err
		}
		for unit, figure := range figures {
			mean[unit] += figure / calls
		}
	}
	return mean, nil
}

// prepareMarkedList fills the cache and returns a function that lists the marked pods on node 0.
func prepareMarkedList(ctx context.Context, mgr ctrl.Manager) (func(int) error, error) {
	nodeOf := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	if err := mgr.GetFieldIndexer().IndexField(ctx, &corev1.Pod{}, "node", nodeOf); err != nil {
		return nil, err
	}
	start(ctx, mgr)

	// Let GetInformer wait for the sync here, outside the measurement.
	if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Pod{}); err != nil {
		return nil, err
	}

	onNode, marked := client.MatchingFields{"node": workload.NodeName(0)}, client.HasLabels{workload.Marked}
	return func(int) error {
		return listExpecting(ctx, mgr.GetClient(), workload.MarkedOnNode, &corev1.PodList{}, onNode, marked)
	}, nil
}
