// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"errors"
	"uuid"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// errBlocked is returned by a blocked lock.
var errBlocked = errors.New("the test has blocked leader election")

// ControllableResourceLockInterface is a lock that a test can block.
type ControllableResourceLockInterface interface {
	leaderelection.Lock

	// BlockLeaderElection makes all calls fail: no process becomes the leader,
	// and the current leader loses its lease.
	BlockLeaderElection()

	// UnblockLeaderElection makes the lock work again.
	UnblockLeaderElection()
}

// NewResourceLock returns a [ControllableResourceLockInterface] that no other
// process uses, so its user becomes the leader at once. The arguments are
// ignored.
func NewResourceLock(_ *rest.Config, _ recorder.Provider, _ leaderelection.Options) (leaderelection.Lock, error) {
	return &resourceLock{(&Board{}).Lock("fake_" + uuid.New().String())}, nil
}

type resourceLock struct{ *BoardLock }

var _ ControllableResourceLockInterface = (*resourceLock)(nil)

func (l *resourceLock) BlockLeaderElection()   { l.Fail(errBlocked) }
func (l *resourceLock) UnblockLeaderElection() { l.Fail(nil) }
