// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// This file shows how to inject faults into a client that does not use Session.HTTP, such as one for SQL.
// To use it in a project, copy withFaults and faulty, and let the test wrap the reconciler's Connect. If the
// client has Get, add that method too. No fault can fall between two statements of one call.

type connect[O client.Object, R external.Resource] = func(context.Context, O, *external.Session) (external.Client[R], error)

// withFaults wraps Connect and not the Client, because a late call needs a connection that has not
// ended with its reconcile.
func withFaults[O client.Object, R external.Resource](mgr ctrl.Manager, next connect[O, R]) connect[O, R] {
	return func(_ context.Context, obj O, session *external.Session) (external.Client[R], error) {
		obj = obj.DeepCopyObject().(O)
		return faulty[R]{mgr, func(ctx context.Context) (external.Client[R], error) { return next(ctx, obj, session) }}, nil
	}
}

type faulty[R external.Resource] struct {
	mgr     ctrl.Manager
	connect func(context.Context) (external.Client[R], error)
}

func (f faulty[R]) call[T any](ctx context.Context, name string, do func(context.Context, external.Client[R]) (T, error)) (T, error) {
	return fault.Call(ctx, f.mgr, name, func(ctx context.Context) (none T, err error) {
		ctx, hangUp := context.WithCancel(ctx)
		defer hangUp()
		c, err := f.connect(ctx)
		if err != nil {
			return none, err
		}
		return do(ctx, c)
	})
}

func (f faulty[R]) write(ctx context.Context, name string, do func(context.Context, external.Client[R]) error) error {
	_, err := f.call(ctx, name, func(ctx context.Context, c external.Client[R]) (struct{}, error) {
		return struct{}{}, do(ctx, c)
	})
	return err
}

func (f faulty[R]) Account(ctx context.Context) (string, error) {
	return f.call(ctx, "Account", func(ctx context.Context, c external.Client[R]) (string, error) { return c.Account(ctx) })
}

func (f faulty[R]) Find(ctx context.Context, key string) ([]R, error) {
	return f.call(ctx, "Find", func(ctx context.Context, c external.Client[R]) ([]R, error) { return c.Find(ctx, key) })
}

func (f faulty[R]) Create(ctx context.Context, desired R) error {
	return f.write(ctx, "Create", func(ctx context.Context, c external.Client[R]) error { return c.Create(ctx, desired) })
}

func (f faulty[R]) Update(ctx context.Context, current, desired R) error {
	return f.write(ctx, "Update", func(ctx context.Context, c external.Client[R]) error { return c.Update(ctx, current, desired) })
}

func (f faulty[R]) Delete(ctx context.Context, current R) error {
	return f.write(ctx, "Delete", func(ctx context.Context, c external.Client[R]) error { return c.Delete(ctx, current) })
}

// connection is a ledger that, like a SQL connection, is closed with the context of Connect.
type connection struct {
	*ledger
	open    context.Context
	created *atomic.Int64
}

func (c connection) Create(ctx context.Context, desired *provider.Database) error {
	if err := c.open.Err(); err != nil {
		return err
	}
	c.created.Add(1)
	return c.ledger.Create(ctx, desired)
}

// TestFaultsWithoutHTTP is like TestFaults, but injects the faults into the calls of the client.
func TestFaultsWithoutHTTP(t *testing.T) {
	harness.Need(t, harness.Snapshots)
	t.Parallel()
	credentials, db := newCredentialsAndDatabase("default")
	env := &envtest.Environment{CRDDirectoryPaths: []string{crdDir}}
	harness.Start(t, env)
	server, created := &ledger{}, &atomic.Int64{}

	connectToLedger := func(ctx context.Context, _ *api.Database, _ *external.Session) (external.Client[*provider.Database], error) {
		return connection{server, ctx, created}, nil
	}

	fault.Explore(t, env, fault.Scenario{
		Options: managerOptions(),
		Plans:   *plans,
		Setup: func(mgr ctrl.Manager) error {
			return (&external.Reconciler[*api.Database, *provider.Database]{
				Options:      &external.Options{KeyPrefix: "test", Poll: time.Hour, CreateWait: 3 * time.Second},
				Finalizer:    ledgerFinalizer,
				Connect:      withFaults(mgr, connectToLedger),
				ShouldDelete: func(*api.Database) bool { return true },
				Mutate:       func(context.Context, *api.Database, *provider.Database) error { return nil },
			}).SetupWithManager(mgr)
		},
		Steps: []fault.Step{fault.Create(credentials), fault.Create(db), fault.Delete(db)},
		Reset: func() { server.resources.Clear(); created.Store(0) },
		Check: func(ctx context.Context, _ client.Client) error {
			if int(created.Load()) != fault.TimesCreated(ctx, db) || server.count() > 0 {
				return fmt.Errorf("%d databases were created, and %d are left", created.Load(), server.count())
			}
			return nil
		},
	})
}
