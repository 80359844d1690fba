// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"fmt"

	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager"
)

// outerManager is the manager that NewManager returns. It runs in every replica, without an election.
type outerManager struct {
	manager.Manager
	extension.Staller
}

// Add refuses a runnable that asks to run only in the leader, because every replica would run it.
func (m *outerManager) Add(r manager.Runnable) error {
	if elected, ok := r.(manager.LeaderElectionRunnable); ok && elected.NeedLeaderElection() {
		return fmt.Errorf("shards: %s needs leader election, but the outer manager would run it in "+
			"every replica: add it in shards.Options.Setup, or set its NeedLeaderElection to false", nameOf(r))
	}
	return m.Manager.Add(r)
}

func nameOf(r manager.Runnable) string {
	if named, ok := r.(fmt.Stringer); ok {
		return named.String()
	}
	return fmt.Sprintf("%T", r)
}
