// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"math"
	"slices"

	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// wholeTimeout is a poll limit so high that only WaitTimeout ends the wait.
const wholeTimeout = math.MaxInt

// A deletion describes the object at the moment when the check deleted it.
type deletion struct {
	variant  variants.Variant
	wasReady bool
}

// shouldFinish reports whether a correct operator is expected to finish the deletion. It is not
// expected to if an invented value kept the object from becoming ready, because the cleanup may,
// for example, need credentials from a Secret with an invented name.
func (d deletion) shouldFinish() bool {
	return d.wasReady || d.variant.OnlyOmits
}

// A stuckDeletion is a deletion that the operator did not finish.
type stuckDeletion struct {
	deletion
	finalizers []string
	status     status // just before their removal
	removalErr error  // why the check could not remove them, or nil
}

// remedy describes what the check did about d.
func (d stuckDeletion) remedy() string {
	if d.removalErr != nil {
		return "tried to remove the finalizers"
	}
	return "removed the finalizers"
}

// cleanupLimit returns how many polls to wait for d, given the earlier stuck deletions. A slow
// cleanup needs the whole timeout, but a stuck one must not be allowed to use it up for every
// variant.
func cleanupLimit(d deletion, stuck []stuckDeletion) int {
	if isAlwaysStuck(stuck) {
		return mediumWait // enough to see a panic in the cleanup
	}
	if !d.shouldFinish() {
		return longWait
	}

	// Ready and unready objects each get the whole timeout once. Only a ready object causes a warning,
	// which must not be based on a wait that was shortened because of an unready one.
	for _, earlier := range stuck {
		if earlier.shouldFinish() && earlier.wasReady == d.wasReady {
			return longWait
		}
	}
	return wholeTimeout
}

// isAlwaysStuck reports whether even the deletion of a ready sample got stuck.
func isAlwaysStuck(stuck []stuckDeletion) bool {
	return slices.ContainsFunc(stuck, func(d stuckDeletion) bool { return d.variant.Name == ownSpecName && d.wasReady })
}

// reportStuckDeletions adds a note for each stuck deletion. Those of ready objects share a single
// warning, because they usually have the same cause.
func (c *specCheck) reportStuckDeletions() {
	var ofReady []stuckDeletion
	for _, d := range c.stuck {
		if d.wasReady {
			ofReady = append(ofReady, d)
			c.report.notef("CheckSpecs %s of the object %s, which was ready.", d.remedy(), d.variant.Name)
		} else {
			c.report.notef("CheckSpecs %s of the object %s, which was not ready.", d.remedy(), d.variant.Name)
		}
	}
	if len(ofReady) == 0 {
		return
	}

	first, others := ofReady[0], ""
	if len(ofReady) > 1 {
		others = fmt.Sprintf(" That happened %d times in all; go test -v lists them.", len(ofReady))
	}
	c.report.warnf("%s was ready, but its deletion did not finish, so CheckSpecs %s %q.%s Check the cleanup: %s",
		first.variant.Name, first.remedy(), first.finalizers, others, first.status)
}
