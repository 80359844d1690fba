// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// This file covers the release that replaces a hand-written controller, whose resources have no keys.

const inheritedID = "inherited"

// A Database that is deleted during the upgrade must not vanish while its resource is left behind
// against its policy. Both remedies in the message must end the deletion.
func TestDeletionBeforeTheImportWaitsForAPerson(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		remedy    func(*fixture, *ledger)
		remaining int
	}{
		"retained":        {func(f *fixture, _ *ledger) { f.mergePatch(f.db, `{"spec":{"deletionPolicy":"Retain"}}`) }, 1},
		"deleted by hand": {func(_ *fixture, l *ledger) { l.resources.Delete(inheritedID) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, l := newInheritedDatabase(t)
			harness.Must(t, live.Delete(t.Context(), f.db))

			f.startImportingOperator(l)
			f.awaitReadyReason("Taken")
			expect.Equal(t, "resources during the stall", l.count(), 1)

			c.remedy(f, l)
			f.awaitGone(f.db)
			expect.Equal(t, "resources in the end", l.count(), c.remaining)
		})
	}
}

// newInheritedDatabase returns a Database and its provider as the earlier controller has left them.
// No operator is running yet.
func newInheritedDatabase(t *testing.T) (*fixture, *ledger) {
	t.Helper()
	namespace := &corev1.Namespace{GenerateName: "hosted-"}
	harness.Must(t, live.Create(t.Context(), namespace))
	f := &fixture{T: t}
	f.credentials, f.db = newCredentialsAndDatabase(namespace.Name)
	f.db.Finalizers = []string{ledgerFinalizer}
	harness.Must(t, live.Create(t.Context(), f.credentials), live.Create(t.Context(), f.db))
	f.db.Status.ID = inheritedID
	harness.Must(t, live.Status().Update(t.Context(), f.db))

	l := &ledger{}
	l.resources.Store(inheritedID, external.Identity{ID: inheritedID})
	return f, l
}

// ledgerWithGet is a ledger that also implements external.Getter.
type ledgerWithGet struct{ *ledger }

func (l ledgerWithGet) Get(ctx context.Context, id string) (*provider.Database, error) {
	found, err := l.Find(ctx, id) // the ledger stores each resource under its ID
	if len(found) == 0 {
		return nil, err
	}
	return found[0], err
}

// startImportingOperator runs an operator that imports the ID in the status, until the test ends.
func (f *fixture) startImportingOperator(l *ledger) {
	f.Helper()
	options := managerOptions()
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.db.Namespace: {}}
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(f, err)

	idInStatus := func(db *api.Database) string { return db.Status.ID }
	harness.Must(f, (&external.Reconciler[*api.Database, *provider.Database]{
		Options:   &external.Options{KeyPrefix: "test", Poll: pollInterval, CreateWait: time.Second},
		Finalizer: ledgerFinalizer,
		Secret: func(db *api.Database) client.ObjectKey {
			return client.ObjectKey{Namespace: db.Namespace, Name: db.Spec.Credentials}
		},
		Connect: func(context.Context, *api.Database, *external.Session) (external.Client[*provider.Database], error) {
			return ledgerWithGet{l}, nil
		},
		ShouldDelete: func(db *api.Database) bool { return db.Spec.DeletionPolicy == "Delete" },
		Mutate:       func(context.Context, *api.Database, *provider.Database) error { return nil },
		SetStatus: func(_ context.Context, db *api.Database, found *provider.Database) error {
			db.Status.ID = found.ID
			return nil
		},
		ID:     idInStatus,
		Import: idInStatus,
		Known:  func(db *api.Database) bool { return db.Status.ID != "" },
	}).SetupWithManager(mgr))

	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(f.Context()) }()
	f.Cleanup(func() { harness.Must(f, <-ended) })
}
