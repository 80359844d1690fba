// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/manager/metrics"
)

var drifts = prometheus.NewCounter(prometheus.CounterOpts{Name: "hosted_drifts_total", Help: "Changes at the provider that were undone."})

func init() { metrics.Registry.MustRegister(drifts) }

func (r *Reconciler) name(db *api.Database) string {
	return r.Cluster + "." + db.Namespace + "." + db.Name
}

// find returns the database, or nil if it does not exist and is not on its way either.
func (r *Reconciler) find(ctx context.Context, account provider.Account, db *api.Database) (*provider.Database, error) {
	found, err := account.Find(ctx, r.name(db))
	switch sent := db.Status.CreateSent; {
	case err != nil:
		return nil, err
	case found != nil:
		db.Status.ID, db.Status.CreateSent = found.ID, nil
	case sent != nil && time.Since(sent.Time) < r.CreateWait:
		return nil, keep.Waiting("Creating", "the provider does not show the database yet")
	}
	return found, nil
}

func (r *Reconciler) create(ctx context.Context, account provider.Account, db *api.Database, password *corev1.Secret) error {
	db.Status.CreateSent = new(metav1.Now())
	if err := keep.SaveStatus(ctx, r.Client, db); err != nil {
		db.Status.CreateSent = nil
		return err
	}
	err := account.Create(ctx, r.desired(db, password))
	if provider.DidNothing(err) {
		db.Status.CreateSent = nil
	}
	if err != nil {
		return err
	}
	r.events.Eventf(db, nil, corev1.EventTypeNormal, "Creating", "Create", "the provider creates %s", r.name(db))
	return keep.Waiting("Creating", "the provider does not show the database yet")
}

func (r *Reconciler) desired(db *api.Database, password *corev1.Secret) provider.Database {
	return provider.Database{Name: r.name(db), Gigabytes: db.Spec.Gigabytes, Password: string(password.Data["password"])}
}

// update makes the database match the spec and the password.
func (r *Reconciler) update(
	ctx context.Context, account provider.Account, db *api.Database, found *provider.Database, password *corev1.Secret,
) error {
	differs := found.Gigabytes != db.Spec.Gigabytes
	if differs || db.Status.PasswordResourceVersion != password.ResourceVersion {
		if err := account.Update(ctx, found.ID, r.desired(db, password)); err != nil {
			return err
		}
	}
	if differs && db.Status.Gigabytes == db.Spec.Gigabytes {
		drifts.Inc()
		r.events.Eventf(db, nil, corev1.EventTypeWarning, "Drift", "Resize", "undid a change to %d gigabytes", found.Gigabytes)
	}
	db.Status.Gigabytes, db.Status.PasswordResourceVersion = db.Spec.Gigabytes, password.ResourceVersion
	return nil
}

// remove returns nil when the object may go.
func (r *Reconciler) remove(ctx context.Context, account provider.Account, db *api.Database) error {
	if db.Spec.DeletionPolicy != "Delete" {
		return nil
	}
	found, err := r.find(ctx, account, db)
	neverWorked := db.Status.ID == "" && db.Status.CreateSent == nil
	if neverWorked && provider.NeedsPerson(err) {
		return nil
	}
	if found == nil {
		return err
	}
	if found.State != "deleting" {
		if err := account.Delete(ctx, found.ID); err != nil {
			return err
		}
	}
	return keep.Waiting("Deleting", "the provider deletes %s", found.ID)
}
