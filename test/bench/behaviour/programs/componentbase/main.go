// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command componentbase imports both the library under test and component-base's metrics, which
// compete for client-go's metrics hooks. It sends a request, uses two queues, and prints which
// registry has counted what. guest_cases_test.go runs it and checks the output.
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

	// These two report through client-go's hooks.
	err = mgr.GetAPIReader().List(context.Background(), &corev1.NamespaceList{})
	if err != nil {
		log.Fatal(err)
	}
	workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "own"}).Add("a")

	// This is the library's own queue, as a controller uses it.
	priorityqueue.New[string]("controller").Add("a")

	fmt.Printf("component-base's has %v, the library's has %v",
		countedBy(legacyregistry.DefaultGatherer), countedBy(metrics.Registry))
}

// countedBy returns "queue NAME" for each queue that has metrics in the registry, plus "requests"
// if the registry counts API requests.
func countedBy(registry prometheus.Gatherer) (found []string) {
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
				queueName := series.Label[0].GetValue()
				found = append(found, "queue "+queueName)
			}
		}
	}
	slices.Sort(found)
	return found
}
