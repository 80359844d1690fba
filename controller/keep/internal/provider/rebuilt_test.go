// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"context"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that External keeps its record in a program that rebuilds its status.

// reconcileAndRebuild reconciles with a program that assigns a new status once it has the mailbox.
func reconcileAndRebuild(m *keeptest.MailOperator) {
	m.T.Helper()
	keeptest.Must(m.T, m.ReconcileWith(func(ctx context.Context) error {
		err := m.Sync(ctx)
		if err == nil {
			m.Site.Status = keeptest.SiteStatus{}
		}
		return err
	}))
}

// Status restores External's condition if the reconciler has dropped it after Ensure, because the
// wait for a creation and the token that gives up a resource depend on the condition's time.
func TestRebuiltStatusCausesNoDuplicate(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.Recreate = true
		reconcileAndRebuild(m)

		clear(m.Host.Mailboxes) // a stale lookup misses the new mailbox
		m.WantReason("Creating")
		expect.Equal(t, "creations", m.Host.Creations, 1)
	})
}

func TestForgetFitsOneLossInARebuiltStatus(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
		reconcileAndRebuild(m)
		m.RunCommandIn(loseMailbox(m))
		reconcileAndRebuild(m)

		m.StartDeletingSite()
		m.WantDeletionEnds(0)
	})
}

// A program may tidy up the condition of a resource that it has switched off.
func TestConditionOfADeletedResourceCanBeRemoved(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		keeptest.Must(t, m.ReconcileWith(func(ctx context.Context) error {
			keeptest.Must(t, m.Sync(ctx))
			e, place := m.External(m.Reload(keeptest.SecretNamed("token")).(*corev1.Secret))
			err := e.Delete(ctx, m.Fixture, m.Site, func(*keeptest.Mailbox) error {
				delete(m.Host.Mailboxes, place())
				return nil
			})
			m.Site.Status.Conditions = nil
			return err
		}))

		expect.Equal(t, "the condition", meta.FindStatusCondition(m.Site.Status.Conditions, "Created"), nil)
	})
}

// A conflict sets no Ready condition, but External's condition alone could pass for readiness.
func TestRebuiltStatusIsNotReadyAfterAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.external.Condition = "RecordReady"
		p.recordVisible = true

		keeptest.WantConflict(t, keeptest.RunInStatus(t.Context(), p.client, p.site, func(ctx context.Context) error {
			keeptest.Must(t, keeptest.OnlyError(p.external.Ensure(ctx, p.client, p.site, p.createRecord)))
			p.site.Status = keeptest.SiteStatus{}
			return apierrors.NewConflict(schema.GroupResource{Resource: "secrets"}, "connection", keeptest.ErrTimeout)
		}))

		keeptest.Reload(t, p.client, p.site)
		expect.Equal(t, "a parent takes the Site for ready", keep.Ready(p.site) == nil, false)
	})
}

func TestRebuiltStatusIsWrittenOnce(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
		reconcileAndRebuild(m)
		before := keeptest.Clone(m.Site)

		reconcileAndRebuild(m)
		m.WantUnchanged(before)
	})
}
