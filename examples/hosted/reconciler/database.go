// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// drifts counts the changes that someone has made directly at the provider, which the reconciler
// reverts. It is served on the manager's metrics endpoint.
var drifts = prometheus.NewCounter(prometheus.CounterOpts{
	Name: "hosted_drifts_total",
	Help: "Changes at the provider that were undone.",
})

func init() { metrics.Registry.MustRegister(drifts) }

// mutate sets the fields that the spec determines.
func mutate(_ context.Context, db *api.Database, desired *provider.Database) error {
	desired.Gigabytes = db.Spec.Gigabytes
	return nil
}

// setStatus shows the database in the status, and holds updates back while it is busy.
func setStatus(_ context.Context, db *api.Database, found *provider.Database) error {
	// If the provider has shown the spec's size before, the difference is not due to a new spec.
	if found.Gigabytes != db.Spec.Gigabytes && db.Status.Gigabytes == db.Spec.Gigabytes {
		drifts.Inc()
	}

	db.Status.ID, db.Status.Gigabytes = found.ID, found.Gigabytes
	if found.State != "available" {
		return keep.Waiting("Unavailable", "the state of %s is %s", found.ID, found.State)
	}
	return nil
}
