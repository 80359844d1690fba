// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command componentbase is an operator that gives client-go's hooks to component-base. It prints which registry has which metrics.
package main

import (
	"context"
	"fmt"
	"log"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/component-base/metrics/legacyregistry"
	_ "k8s.io/component-base/metrics/prometheus/restclient"
	_ "k8s.io/component-base/metrics/prometheus/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
)

func main() {
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{})
	if err != nil {
		log.Fatal(err)
	}
	err = mgr.GetAPIReader().List(context.Background(), &corev1.NamespaceList{})
	if err != nil {
		log.Fatal(err)
	}
	workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "own"}).Add("a")
	priorityqueue.New[string]("controller").Add("a")
	fmt.Printf("component-base's has %v, the library's has %v", contents(legacyregistry.DefaultGatherer), contents(metrics.Registry))
}

// contents returns the queues that the registry counts, and "requests" if it counts those.
func contents(registry prometheus.Gatherer) (found []string) {
	families, err := registry.Gather()
	if err != nil {
		log.Fatal(err)
	}
	for _, family := range families {
		switch family.GetName() {
		case "rest_client_requests_total":
			found = append(found, "requests")
		case "workqueue_adds_total":
			for _, series := range family.Metric {
				found = append(found, "queue "+series.Label[0].GetValue())
			}
		}
	}
	slices.Sort(found)
	return found
}
