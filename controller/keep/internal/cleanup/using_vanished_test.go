// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// A person removes the Site's finalizer during a slow clean-up, so its success cannot be recorded.
func TestUserThatVanishesDuringItsCleanUpReleasesTheSecret(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		m.DeleteAsUser(keeptest.SecretNamed("token"))
		m.StartDeletingSite()
		m.OnCleanUp = func() { m.ForceOut(keeptest.Clone(m.Site)) }

		keeptest.Must(t, m.Reconcile())
		m.WantGone(keeptest.SecretNamed("token"))
	})
}

// An object may be older than the field that names its second Secret.
func TestNestedCleanUpWaitsForAnUnnamedSecret(t *testing.T) {
	keeptest.RunInBubble(t, "the name is empty", func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.Plain = true
		m.WantReason("Reconciled")
		m.StartDeletingSite()
		m.OnCleanUp = func() { t.Error("the clean-up has run without the outer Secret") }

		err := m.ReconcileWith(func(ctx context.Context) error {
			inner := func() error { return m.Sync(ctx) }
			if _, err := keep.FinalizerUsing(ctx, m.Fixture, m.Site, "example.com/ca", keeptest.SecretNamed(""), inner); err != nil {
				return err
			}
			return inner()
		})
		wantSecretMissing(t, err, "Stalled")
	})
}
