// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"slices"

	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// A deletion describes an object that CheckSpecs deleted: which generated spec it had, and whether
// it was ready at that moment.
type deletion struct {
	variant  variants.Variant
	wasReady bool
}

// shouldFinish reports whether a correct operator can be expected to finish the deletion. If a
// made-up value kept the object from becoming ready, it may block the cleanup too. For example, the
// cleanup may need credentials from a Secret whose name was made up.
func (d deletion) shouldFinish() bool {
	return d.wasReady || d.variant.OnlyOmits
}

// A stuckDeletion is a deletion that the operator did not finish.
type stuckDeletion struct {
	deletion
	finalizers []string
	status     subject.Status // just before their removal
	removalErr error          // why the check could not remove them, or nil
}

// remedy describes what the check did about d.
func (d stuckDeletion) remedy() string {
	if d.removalErr != nil {
		return "tried to remove the finalizers"
	}
	return "removed the finalizers"
}

// cleanupLimit returns how many polls to wait for the deletion d to finish. A slow cleanup may need
// the whole WaitTimeout, but waiting that long for every spec would take far too long if cleanups
// never finish. The limit therefore shrinks once similar deletions have become stuck.
func cleanupLimit(d deletion, stuck []stuckDeletion) int {
	if isAlwaysStuck(stuck) {
		return subject.MediumWait // enough to see a panic in the cleanup
	}
	if !d.shouldFinish() {
		return subject.LongWait
	}

	// Ready and unready objects each get the whole timeout once. Only a stuck ready object causes a
	// warning, and that warning should not rest on a wait that was cut short because an unready object
	// got stuck earlier.
	for _, earlier := range stuck {
		if earlier.shouldFinish() && earlier.wasReady == d.wasReady {
			return subject.LongWait
		}
	}
	return subject.WholeTimeout
}

// isAlwaysStuck reports whether a deletion got stuck even for a ready object with its original
// spec. In that case, no other deletion is likely to finish either.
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
			c.report.Notef("CheckSpecs %s of the object %s, which was ready. "+
				"This is not a failure, but see the warning about the cleanup.", d.remedy(), d.variant.Name)
		} else {
			c.report.Notef("CheckSpecs %s of the object %s, which was not ready. "+
				"This is not a failure: CheckSpecs was only cleaning up after itself.", d.remedy(), d.variant.Name)
		}
	}
	if len(ofReady) == 0 {
		return
	}

	first, others := ofReady[0], ""
	if len(ofReady) > 1 {
		others = fmt.Sprintf(" That happened %d times in all; go test -v lists them.", len(ofReady))
	}
	c.report.Warnf("%s was ready, but its deletion did not finish, so CheckSpecs %s %q.%s Check the cleanup: %s",
		first.variant.Name, first.remedy(), first.finalizers, others, first.status)
}
