// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, operators in several clusters look for the same mailbox at one provider.

// otherCluster returns an operator that shares the provider of m, in a cluster with the given ID.
func (m *mailOperator) otherCluster(id string) *mailOperator {
	other := newMailOperator(m.t, m.host)
	other.cluster = &keep.ClusterID{Override: id}
	return other
}

func (m *mailOperator) wantTag(want string) {
	m.t.Helper()
	expect.Equal(m.t, "tag of the mailbox", m.host.mailboxes["main/blog"].tag, want)
}

func (m *mailOperator) kubeSystemUID() string {
	return string(m.reload(namespaceNamed("kube-system")).GetUID())
}

func TestSecondClusterNeitherWritesNorDeletes(t *testing.T) {
	for _, isRestored := range []bool{false, true} {
		runInBubble(t, fmt.Sprint("restored=", isRestored), func(t *testing.T) {
			production := newMailOperator(t, nil)
			production.wantReason("Reconciled")
			drill := production.otherCluster("drill")
			if isRestored {
				drill.restore(production.site, "blog")
			}

			drill.wantReason("OtherCluster")
			drill.startDeletingSite()
			drill.wantDeletionEnds(1)

			expect.Equal(t, "events", drill.events, []string{"OtherCluster"})
			production.wantTag(production.kubeSystemUID())
			production.wantReason("Reconciled")
		})
	}
}

func TestPersonMovesAResource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := newMailOperator(t, nil)
		old.wantReason("Reconciled")
		next := old.otherCluster("next")
		next.runCommandIn(next.wantReason("OtherCluster"))

		// The request names both clusters, so a third one that gets a copy of it takes nothing.
		third := old.otherCluster("third")
		third.restore(next.site, "blog")
		third.wantReason("OtherCluster")

		next.wantReason("Reconciled")
		next.wantTag("next")

		// The first request does not undo a move back.
		old.runCommandIn(old.wantReason("OtherCluster"))
		old.wantReason("Reconciled")
		next.wantReason("OtherCluster")
		expect.Equal(t, "creations", old.host.creations, 1)
	})
}

// The first cluster does not wait for a resource that it has lost to another, however new it is.
func TestDeletionAfterAMoveDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := newMailOperator(t, nil)
		old.wantReason("Reconciled")
		next := old.otherCluster("next")
		next.runCommandIn(next.wantReason("OtherCluster"))
		next.wantReason("Reconciled")

		old.startDeletingSite()
		old.wantDeletionEnds(1)
	})
}

func TestResourceWithoutATagIsClaimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.plain = true
		m.wantReason("Reconciled")
		m.plain = false

		// Ready waits until the provider shows the tag, unless the check is turned off.
		m.host.dropsTags = true
		expect.Contains(t, "message", m.wantReason("Claiming"), "--cluster-id=none")
		m.cluster.Override = "none"
		m.wantReason("Reconciled")

		m.host.dropsTags, m.cluster.Override = false, ""
		m.wantReason("Reconciled")
		m.wantTag(m.kubeSystemUID())
	})
}

func TestUnknownClusterCreatesAndDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.failRequest("live get Namespace kube-system", errDenied)
		expect.Contains(t, "message", m.wantReason("ClusterUnknown"), "--cluster-id")
		expect.Equal(t, "creations", m.host.creations, 0)

		m.cluster.Override = "mine"
		m.wantReason("Reconciled")
		m.wantTag("mine")

		m.cluster.Override = ""
		m.startDeletingSite()
		m.wantReason("ClusterUnknown")
		m.retain = true
		m.wantDeletionEnds(1)
	})
}
