// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that External keeps its record in a program that rebuilds its status.

// reconcileAndRebuild reconciles with a program that assigns a new status once it has the mailbox.
func (m *mailOperator) reconcileAndRebuild() {
	m.t.Helper()
	must(m.t, m.reconcileWith(func(ctx context.Context) error {
		err := m.sync(ctx)
		if err == nil {
			m.site.Status = SiteStatus{}
		}
		return err
	}))
}

func TestRebuiltStatusCausesNoDuplicate(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.recreate = true
		m.reconcileAndRebuild()

		clear(m.host.mailboxes) // a stale lookup misses the new mailbox
		m.wantReason("Creating")
		expect.Equal(t, "creations", m.host.creations, 1)
	})
}

func TestForgetFitsOneLossInARebuiltStatus(t *testing.T) {
	runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
		m.reconcileAndRebuild()
		m.runCommandIn(m.loseMailbox())
		m.reconcileAndRebuild()

		m.startDeletingSite()
		m.wantDeletionEnds(0)
	})
}

// A program may tidy up the condition of a resource that it has switched off.
func TestConditionOfADeletedResourceCanBeRemoved(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		must(t, m.reconcileWith(func(ctx context.Context) error {
			must(t, m.sync(ctx))
			e, place := m.external(m.reload(secretNamed("token")).(*corev1.Secret))
			err := e.Delete(ctx, m.fixture, m.site, func(*mailbox) error {
				delete(m.host.mailboxes, place())
				return nil
			})
			m.site.Status.Conditions = nil
			return err
		}))

		expect.Equal(t, "the condition", meta.FindStatusCondition(m.site.Status.Conditions, "Created"), nil)
	})
}

// A conflict sets no Ready condition, but External's condition alone could pass for readiness.
func TestRebuiltStatusIsNotReadyAfterAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.external.Condition = "RecordReady"
		p.recordVisible = true

		wantConflict(t, runInStatus(t.Context(), p.client, p.site, func(ctx context.Context) error {
			must(t, onlyError(p.external.Ensure(ctx, p.client, p.site, p.createRecord)))
			p.site.Status = SiteStatus{}
			return apierrors.NewConflict(schema.GroupResource{Resource: "secrets"}, "connection", errTimeout)
		}))

		reload(t, p.client, p.site)
		expect.Equal(t, "a parent takes the Site for ready", keep.Ready(p.site) == nil, false)
	})
}

func TestRebuiltStatusIsWrittenOnce(t *testing.T) {
	runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
		m.reconcileAndRebuild()
		before := clone(m.site)

		m.reconcileAndRebuild()
		m.wantUnchanged(before)
	})
}
