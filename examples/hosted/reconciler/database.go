// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// drifts counts the changes at the provider that update has reverted. It is served on the manager's
// metrics endpoint.
var drifts = prometheus.NewCounter(prometheus.CounterOpts{
	Name: "hosted_drifts_total",
	Help: "Changes at the provider that were undone.",
})

func init() { metrics.Registry.MustRegister(drifts) }

// name returns the name of the database at the provider. The name is derived from the object and
// the cluster name alone, so the operator can find the database again after a crash or a restore.
//
// Restoring into another namespace changes the name. The operator then creates a new, empty
// database and leaves the old one at the provider.
func (r *Reconciler) name(db *api.Database) string {
	return r.Cluster + "." + db.Namespace + "." + db.Name
}

// external describes db's database to package keep. account is a function, because the credentials
// have yet to be read.
func (r *Reconciler) external(
	ctx context.Context, db *api.Database, account func() provider.Account,
) keep.External[provider.Database] {
	return keep.External[provider.Database]{
		Condition: "DatabaseCreated",
		Find:      func() (*provider.Database, error) { return account().Find(ctx, r.name(db)) },
		Place: func(ctx context.Context) (string, error) {
			id, err := account().ID(ctx)
			return r.Provider.URL + " " + id + " " + r.name(db), err
		},
		CreateWait:  r.CreateWait,
		DidNothing:  provider.DidNothing,
		NeedsPerson: provider.NeedsPerson,
		Retain:      db.Spec.DeletionPolicy != "Delete",

		Cluster:   &r.ClusterID,
		ClusterOf: func(found *provider.Database) string { return found.Cluster },
		Claim: func(ctx context.Context, found *provider.Database, cluster string) error {
			return account().Tag(ctx, found.ID, cluster)
		},
		Events: r.events,
	}
}

// desired returns the database that the spec asks for, as the provider's API expects it.
func (r *Reconciler) desired(db *api.Database, password *corev1.Secret) provider.Database {
	return provider.Database{
		Name:      r.name(db),
		Gigabytes: db.Spec.Gigabytes,
		Password:  string(password.Data["password"]),
	}
}

// update makes the database match the spec and the password.
//
// If the size differs from the spec, either the user has edited the spec, or someone has changed
// the database directly at the provider, which is called drift. update fixes both, but also reports
// drift with an event and a metric.
//
// To tell the two apart, Status.Gigabytes records the size that the provider last accepted.
// ObservedGeneration can't be used for this, because keep.Status sets it even if the provider has
// rejected the change.
func (r *Reconciler) update(
	ctx context.Context,
	account provider.Account,
	db *api.Database,
	found *provider.Database,
	password *corev1.Secret,
) error {
	sizeDiffers := found.Gigabytes != db.Spec.Gigabytes
	if sizeDiffers || db.Status.PasswordResourceVersion != password.ResourceVersion {
		if err := account.Update(ctx, found.ID, r.desired(db, password)); err != nil {
			return err
		}
	}

	// The Database is Ready only once a lookup shows the new size. The password is never shown.
	if sizeDiffers {
		updated, err := account.Find(ctx, r.name(db))
		if err != nil {
			return err
		}
		if updated == nil || updated.Gigabytes != db.Spec.Gigabytes {
			return errors.New("the provider does not show the new size yet")
		}
	}

	// The provider had already accepted this size, so the difference was drift.
	if sizeDiffers && db.Status.Gigabytes == db.Spec.Gigabytes {
		drifts.Inc()
		r.events.Eventf(db, nil, corev1.EventTypeWarning, "Drift", "Resize",
			"undid a change to %d gigabytes", found.Gigabytes)
	}

	db.Status.Gigabytes = db.Spec.Gigabytes
	db.Status.PasswordResourceVersion = password.ResourceVersion
	return nil
}
