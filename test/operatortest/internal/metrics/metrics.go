// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import "slices"

// The metrics that Parse reads. Their names are part of the public API.
const (
	reconciles      = "controller_runtime_reconcile_total"
	reconcileErrors = "controller_runtime_reconcile_errors_total"
	workers         = "controller_runtime_max_concurrent_reconciles"
	activeWorkers   = "controller_runtime_active_workers"
	queueDepth      = "workqueue_depth"
	unreadable      = "wherry_cache_unreadable_object"

	reconcilerPanics = "controller_runtime_reconcile_panics_total"
	webhookPanics    = "controller_runtime_webhook_panics_total"
	converterPanics  = "controller_runtime_conversion_webhook_panics_total"
	containedFaults  = "wherry_contained_faults_total"
)

// A Scrape is the result of reading the metrics once.
type Scrape struct {
	Activity Activity
	Panics   Panics
	// Controllers is the number of controllers, whether or not they have started.
	Controllers int
	// NotStarted lists, in sorted order, the controllers that have no workers yet because they are
	// waiting for leadership or for their caches.
	NotStarted []string
}

// Activity describes the work of the operator's controllers. The counts restart at zero in each new
// process.
type Activity struct {
	// Reconciles is the number of finished reconciles.
	Reconciles int
	// Successes is the number of reconciles that returned no error.
	Successes int
	// SuccessesOf breaks Successes down by controller name.
	SuccessesOf map[string]int
	// Busy is true if a reconcile is running or waiting for a worker. Reconciles that RequeueAfter or
	// a backoff has scheduled for later do not count.
	Busy bool
	// BusyOf holds the names of the busy controllers.
	BusyOf map[string]bool
	// Unreadable lists the first objects of each kind that the operator's cache cannot decode.
	Unreadable []Object
}

// An Object identifies an object as the metrics do.
type Object struct {
	Group, Kind string
	Key         string // NAMESPACE/NAME, or only the name
}

// Parse reads metrics in Prometheus' text format.
func Parse(text []byte) (Scrape, error) {
	all, err := parseSamples(text, reconciles, reconcileErrors, workers, activeWorkers, queueDepth, unreadable,
		reconcilerPanics, webhookPanics, converterPanics, containedFaults)
	if err != nil {
		return Scrape{}, err
	}

	scrape := Scrape{Activity: activityIn(all), Panics: panicsIn(all)}
	for controller, count := range all.byController(workers) {
		scrape.Controllers++
		if count == 0 {
			scrape.NotStarted = append(scrape.NotStarted, controller)
		}
	}
	slices.Sort(scrape.NotStarted)
	return scrape, nil
}

func activityIn(all samples) Activity {
	activity := Activity{SuccessesOf: map[string]int{}, BusyOf: map[string]bool{}}

	// Use this metric instead of the label result="error", which a retry policy can replace.
	failed := all.byController(reconcileErrors)
	for controller, count := range all.byController(reconciles) {
		successes := count - failed[controller]
		activity.Reconciles += count
		activity.Successes += successes
		activity.SuccessesOf[controller] = successes
	}

	for _, sample := range all[unreadable] {
		labels := sample.Metric
		activity.Unreadable = append(activity.Unreadable, Object{string(labels["group"]), string(labels["kind"]), string(labels["object"])})
	}

	for _, gauge := range []string{activeWorkers, queueDepth} {
		for controller, count := range all.byController(gauge) {
			if count > 0 {
				activity.Busy = true
				activity.BusyOf[controller] = true
			}
		}
	}
	return activity
}
