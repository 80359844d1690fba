// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// This file has two operators for the tests with many Databases. One uses package external, and the
// other calls keep.External as the template of 0.24.0 did. Neither writes the example's own Secrets,
// which would add to the counts.

const ledgerFinalizer = "example.com/database"

// ledger is a provider that is called directly. It implements external.Client.
type ledger struct {
	resources sync.Map // maps a key to an external.Identity
	calls     atomic.Int64
	lookups   atomic.Int64 // the calls of Find
	accounts  atomic.Int64 // the calls of Account
}

func (l *ledger) Account(context.Context) (string, error) {
	l.calls.Add(1)
	l.accounts.Add(1)
	return "account-1", nil
}

func (l *ledger) Find(_ context.Context, key string) ([]*provider.Database, error) {
	l.calls.Add(1)
	l.lookups.Add(1)
	if identity, found := l.resources.Load(key); found {
		return []*provider.Database{{Identity: identity.(external.Identity)}}, nil
	}
	return nil, nil
}

func (l *ledger) Create(_ context.Context, desired *provider.Database) error {
	l.calls.Add(1)
	l.resources.Store(desired.Key, external.Identity{ID: desired.Key, Key: desired.Key, Cluster: desired.Cluster})
	return nil
}

func (l *ledger) Update(_ context.Context, current, _ *provider.Database) error {
	return fmt.Errorf("%s should need no update", current.Key)
}

func (l *ledger) Delete(_ context.Context, current *provider.Database) error {
	l.calls.Add(1)
	l.resources.Delete(current.Key)
	return nil
}

func (l *ledger) count() (resources int) {
	for range l.resources.Range {
		resources++
	}
	return resources
}

// An operator adds a controller for Databases that calls a ledger.
type operator func(*ledger, ctrl.Manager) error

func withReconciler(l *ledger, mgr ctrl.Manager) error {
	// An operator that has moved to the reconciler may still have this call.
	if err := keep.ReleaseAbandoned(mgr, &api.Database{}, &corev1.Secret{}); err != nil {
		return err
	}

	return (&external.Reconciler[*api.Database, *provider.Database]{
		Options:   &external.Options{KeyPrefix: "test", Poll: time.Hour, CreateWait: 3 * time.Second},
		Finalizer: ledgerFinalizer,
		Secret: func(db *api.Database) client.ObjectKey {
			return client.ObjectKey{Namespace: db.Namespace, Name: db.Spec.Credentials}
		},
		Connect: func(context.Context, *api.Database, *external.Session) (external.Client[*provider.Database], error) {
			return l, nil
		},
		ShouldDelete: func(*api.Database) bool { return true },
		Mutate:       func(context.Context, *api.Database, *provider.Database) error { return nil },
	}).SetupWithManager(mgr)
}

func handWritten(l *ledger, mgr ctrl.Manager) error {
	if err := keep.ReleaseAbandoned(mgr, &api.Database{}, &corev1.Secret{}); err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(mgr).
		For(&api.Database{}, builder.IgnoreOwnStatus).
		TrackReads().
		WithOptions(controller.Options{MaxConcurrentReconciles: 8}).
		Complete(&ledgerReconciler{Client: mgr.GetClient(), ledger: l})
}

type ledgerReconciler struct {
	client.Client
	ledger   *ledger
	cluster  keep.ClusterID
	accounts sync.Map // maps a token to the ID of its account
}

func (r *ledgerReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var db api.Database
	if err := r.Get(ctx, req.NamespacedName, &db); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &db, func(ctx context.Context, db *api.Database) (ctrl.Result, error) {
		return ctrl.Result{RequeueAfter: time.Hour}, r.sync(ctx, db)
	})
}

func (r *ledgerReconciler) sync(ctx context.Context, db *api.Database) error {
	key := "test/" + db.Namespace + "/" + db.Name
	secret := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: db.Namespace, Name: db.Spec.Credentials}}
	resource := keep.External[provider.Database]{
		Condition: "Created",
		Find: func() (*provider.Database, error) {
			found, err := r.ledger.Find(ctx, key)
			if len(found) == 0 {
				return nil, err
			}
			return found[0], err
		},
		Place:      func(ctx context.Context) (string, error) { return r.place(ctx, string(secret.Data["token"]), key) },
		CreateWait: 3 * time.Second,
		Cluster:    &r.cluster,
		ClusterOf:  func(found *provider.Database) string { return found.Cluster },
		Claim:      func(context.Context, *provider.Database, string) error { return fmt.Errorf("%s has no tag", key) },
	}

	remove := func(found *provider.Database) error { return r.ledger.Delete(ctx, found) }
	if done, err := resource.FinalizerUsing(ctx, r.Client, db, ledgerFinalizer, secret, remove); done {
		return err
	}

	tag, err := r.cluster.Get(ctx, r.Client)
	if err != nil {
		return err
	}
	desired := &provider.Database{Identity: external.Identity{Key: key, Cluster: tag}}
	_, err = resource.Ensure(ctx, r.Client, db, func() error { return r.ledger.Create(ctx, desired) })
	return err
}

func (r *ledgerReconciler) place(ctx context.Context, token, key string) (string, error) {
	account, isKnown := r.accounts.Load(token)
	if !isKnown {
		id, err := r.ledger.Account(ctx)
		if err != nil {
			return "", err
		}
		account = id
		r.accounts.Store(token, id)
	}
	return fmt.Sprint(" ", account, " ", key), nil // the URL is empty
}
