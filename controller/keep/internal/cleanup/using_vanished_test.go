// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
)

// A person removes the Site's finalizer during a slow clean-up, so its success cannot be recorded.
func TestUserThatVanishesDuringItsCleanUpReleasesTheSecret(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		m.deleteAsUser(secretNamed("token"))
		m.startDeletingSite()
		m.onCleanUp = func() { m.forceOut(clone(m.site)) }

		must(t, m.reconcile())
		m.wantGone(secretNamed("token"))
	})
}

// An object may be older than the field that names its second Secret.
func TestNestedCleanUpWaitsForAnUnnamedSecret(t *testing.T) {
	runInBubble(t, "the name is empty", func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.plain = true
		m.wantReason("Reconciled")
		m.startDeletingSite()
		m.onCleanUp = func() { t.Error("the clean-up has run without the outer Secret") }

		err := m.reconcileWith(func(ctx context.Context) error {
			inner := func() error { return m.sync(ctx) }
			if _, err := keep.FinalizerUsing(ctx, m.fixture, m.site, "example.com/ca", secretNamed(""), inner); err != nil {
				return err
			}
			return inner()
		})
		wantSecretMissing(t, err, "Stalled")
	})
}
