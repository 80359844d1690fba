// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, operators in several clusters look for the same mailbox at one provider.

// otherCluster returns an operator that shares the provider of m, in a cluster with the given ID.
func otherCluster(m *keeptest.MailOperator, id string) *keeptest.MailOperator {
	other := keeptest.NewMailOperator(m.T, m.Host)
	other.Cluster = &keep.ClusterID{Override: id}
	return other
}

func wantTag(m *keeptest.MailOperator, want string) {
	m.T.Helper()
	expect.Equal(m.T, "tag of the mailbox", m.Host.Mailboxes["main/blog"].Tag, want)
}

func kubeSystemUID(m *keeptest.MailOperator) string {
	return string(m.Reload(keeptest.NamespaceNamed("kube-system")).GetUID())
}

func TestSecondClusterNeitherWritesNorDeletes(t *testing.T) {
	for _, isRestored := range []bool{false, true} {
		keeptest.RunInBubble(t, fmt.Sprint("restored=", isRestored), func(t *testing.T) {
			production := keeptest.NewMailOperator(t, nil)
			production.WantReason("Reconciled")
			drill := otherCluster(production, "drill")
			if isRestored {
				drill.Restore(production.Site, "blog")
			}

			drill.WantReason("OtherCluster")
			drill.StartDeletingSite()
			drill.WantDeletionEnds(1)

			expect.Equal(t, "events", drill.Events, []string{"OtherCluster"})
			wantTag(production, kubeSystemUID(production))
			production.WantReason("Reconciled")
		})
	}
}

func TestPersonMovesAResource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := keeptest.NewMailOperator(t, nil)
		old.WantReason("Reconciled")
		next := otherCluster(old, "next")
		next.RunCommandIn(next.WantReason("OtherCluster"))

		// The request names both clusters, so a third one that gets a copy of it takes nothing.
		third := otherCluster(old, "third")
		third.Restore(next.Site, "blog")
		third.WantReason("OtherCluster")

		next.WantReason("Reconciled")
		wantTag(next, "next")

		// The first request does not undo a move back.
		old.RunCommandIn(old.WantReason("OtherCluster"))
		old.WantReason("Reconciled")
		next.WantReason("OtherCluster")
		expect.Equal(t, "creations", old.Host.Creations, 1)
	})
}

// The first cluster does not wait for a resource that it has lost to another, however new it is.
func TestDeletionAfterAMoveDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := keeptest.NewMailOperator(t, nil)
		old.WantReason("Reconciled")
		next := otherCluster(old, "next")
		next.RunCommandIn(next.WantReason("OtherCluster"))
		next.WantReason("Reconciled")

		old.StartDeletingSite()
		old.WantDeletionEnds(1)
	})
}

func TestResourceWithoutATagIsClaimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.Plain = true
		m.WantReason("Reconciled")
		m.Plain = false

		// Ready waits until the provider shows the tag, unless the check is turned off.
		m.Host.DropsTags = true
		expect.Contains(t, "message", m.WantReason("Claiming"), "--cluster-id=none")
		m.Cluster.Override = "none"
		m.WantReason("Reconciled")

		m.Host.DropsTags, m.Cluster.Override = false, ""
		m.WantReason("Reconciled")
		wantTag(m, kubeSystemUID(m))
	})
}

func TestUnknownClusterCreatesAndDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.FailRequest("live get Namespace kube-system", keeptest.ErrDenied)
		expect.Contains(t, "message", m.WantReason("ClusterUnknown"), "--cluster-id")
		expect.Equal(t, "creations", m.Host.Creations, 0)

		m.Cluster.Override = "mine"
		m.WantReason("Reconciled")
		wantTag(m, "mine")

		m.Cluster.Override = ""
		m.StartDeletingSite()
		m.WantReason("ClusterUnknown")
		m.Retain = true
		m.WantDeletionEnds(1)
	})
}
