// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"math"
	"slices"

	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// wholeTimeout is a number of polls that no wait reaches, so that only WaitTimeout limits it.
const wholeTimeout = math.MaxInt

// A deletion describes the object at the moment when the check deleted it.
type deletion struct {
	variant  variants.Variant
	wasReady bool
}

// shouldFinish reports whether a correct operator is expected to finish the deletion. It need not
// if an invented value has kept the object from becoming ready. For example, the cleanup may need
// the credentials from a Secret with an invented name.
func (d deletion) shouldFinish() bool {
	return d.wasReady || d.variant.OnlyOmits
}

// A stuckDeletion is one that the operator has not finished.
type stuckDeletion struct {
	deletion
	finalizers []string
	status     status // just before their removal
	removalErr error  // why the check could not remove them, or nil
}

// remedy says what the check has done about d.
func (d stuckDeletion) remedy() string {
	if d.removalErr != nil {
		return "tried to remove the finalizers"
	}
	return "removed the finalizers"
}

// cleanupLimit returns how many polls to wait for d, given the deletions that were stuck before. A
// slow cleanup needs the whole timeout, but one that is stuck would use that up for each variant.
func cleanupLimit(d deletion, stuck []stuckDeletion) int {
	if isAlwaysStuck(stuck) {
		return mediumWait // enough to see a panic in the cleanup
	}
	if !d.shouldFinish() {
		return longWait
	}

	// Ready objects and others each get the whole timeout once. Only a ready one causes a warning,
	// and that must not rest on a wait that an unready one has shortened.
	for _, earlier := range stuck {
		if earlier.shouldFinish() && earlier.wasReady == d.wasReady {
			return longWait
		}
	}
	return wholeTimeout
}

// isAlwaysStuck reports whether even the deletion of a ready sample has not finished.
func isAlwaysStuck(stuck []stuckDeletion) bool {
	return slices.ContainsFunc(stuck, func(d stuckDeletion) bool { return d.variant.Name == ownSpecName && d.wasReady })
}

// reportStuckDeletions adds a note for each stuck deletion, and one warning for all those of ready
// objects. They usually have the same cause.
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
