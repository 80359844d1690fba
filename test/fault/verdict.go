// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"context"
	"fmt"
	"strings"
)

// This file decides whether a step has ended in the right state, and records that state for later
// runs to compare with. settle.go decides when the step has ended.

// judge returns the problem that the step would have if it ended now, with these objects and this
// activity of the controllers, or nil.
func (r *run) judge(ctx context.Context, at moment, objects listing, controllers activity) *problem {
	if !r.isFirst() {
		if changes := r.expected.differences(at, objects, r.resources()); len(changes) > 0 {
			text := fmt.Sprintf("after step %d the objects differ from those in a run without faults:\n%s", at.step, list(changes))
			if controllers.failing != "" {
				text += "\nand a reconcile keeps failing: " + controllers.failing
			}
			return &problem{text, changes}
		}
	}

	if strings.Contains(controllers.failing, "no kind is registered for the type") {
		// No later step can fix this error.
		return &problem{text: "add the API group of this type to Options.Scheme of the Scenario: " + controllers.failing +
			"\nIf the reconciler has a Scheme field, set it in Setup: Scheme: mgr.GetScheme()"}
	}

	if controllers.failing != "" && !r.mayEndWithError(at.step) {
		return &problem{text: "a reconcile keeps failing: " + controllers.failing}
	}

	isLast := at.step == len(r.scenario.Steps)
	if isLast && !at.skipped {
		return r.check(ctx)
	}
	return nil
}

// mayEndWithError reports whether a reconcile may keep failing after a step. Because a controller
// may return an error while it waits for a later step, an error is a problem only after the last
// step, or if the first run had none at this point.
func (r *run) mayEndWithError(step int) bool {
	if step == len(r.scenario.Steps) {
		return false
	}
	return r.isFirst() || r.waitsWithError[step]
}

// conclude ends a step. It returns prob if that fails the run, and otherwise records the objects.
func (r *run) conclude(ctx context.Context, step int, objects listing, controllers activity, prob *problem) error {
	// Differences that appear before the fault is injected cannot be its effect, so they are noise.
	isNoise := prob != nil && len(prob.changes) > 0 && !r.traffic.faulted()
	if prob != nil && !isNoise {
		return prob
	}
	if r.isFirst() {
		return r.recordFirstRunStep(ctx, step, controllers)
	}

	r.listings[step] = objects

	// Learn the noise. A run without a fault need not, because the caller adds it as a whole.
	hasFault := r.plan != plan{}
	if isNoise && hasFault {
		r.expected.add(r.listings[:step+1])
	}
	return nil
}

// recordFirstRunStep records how a step of the first run has ended, for later runs to compare with.
func (r *run) recordFirstRunStep(ctx context.Context, step int, controllers activity) error {
	r.waitsWithError[step] = controllers.failing != ""
	r.lastError = ""
	if failure := cmp.Or(controllers.failing, controllers.terminal); failure != "" {
		r.lastError = fmt.Sprintf("step %d ended with a reconcile error: %s", step, failure)
		r.report.accept("without any fault, " + r.lastError)
	}

	// Record all resources, because a fault can make the controllers write any of them.
	all, err := r.objects.read(ctx, r.objects.all())
	if err != nil {
		return err
	}
	r.listings[step] = all
	return nil
}
