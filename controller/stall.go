// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"time"

	"github.com/wherry-dev/wherry/internal/extension"
)

var _ extension.Staller = (*controller[string])(nil)

// Stalled implements extension.Staller for manager.StallCheck. It returns an error if a reconcile
// has been running for longer than limit.
func (c *controller[request]) Stalled(limit time.Duration) error {
	for worker := range c.workers.Range {
		if rc := worker.(*workerState[request]).current.Load(); rc != nil && time.Since(rc.start) > limit {
			return fmt.Errorf("%s has been reconciling %v for more than %s", c, rc.taken.Key, limit)
		}
	}
	return nil
}

var _ extension.StoppableController = (*controller[string])(nil)

// ControllerHasStopped implements extension.StoppableController. It reports whether the controller
// has run before, and is now neither started nor warming up.
func (c *controller[request]) ControllerHasStopped() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hasRun && !c.started && c.current == nil
}
