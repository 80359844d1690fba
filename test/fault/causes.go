// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"slices"

	clusterevents "github.com/wherry-dev/wherry/test/internal/events"
)

// This file makes failure reports begin with their likely cause. It never fails a test itself.

// runBaseline runs the scenario without a fault and records any list whose order changes. If the
// controllers poll, an unstable order makes runs fail at random, with seemingly unrelated symptoms.
func (x *exploration) runBaseline(ctx context.Context) (*run, error) {
	r, err := x.run(ctx, plan{}, x.scenario.Settle)
	if r != nil && x.report.orderHint == "" && !x.scenario.skips(orderPlan) {
		x.report.orderHint = r.findReorderedList()
	}
	return r, err
}

// explainBaseline adds the likely causes to an error from the runs without a fault. Call it before
// restoring the server, because restoring deletes the events.
func (x *exploration) explainBaseline(err error) error {
	err = fmt.Errorf("without any fault: %w", err)
	if hint := x.report.orderHint; hint != "" {
		err = fmt.Errorf("%s\n%w", hint, err)
	}
	if text := clusterevents.Warnings(x.config, x.report.began, nil); text != "" {
		err = fmt.Errorf("%w\n%s", err, text)
	}
	return err
}

// findReorderedList returns a hint about a list that the controllers have reordered within one
// step, or "".
func (r *run) findReorderedList() string {
	step, last := 0, contentsByUID{}
	for _, write := range r.traffic.changesSince(0) {
		if write.step != step { // a step may ask for another order
			step = write.step
			clear(last)
		}

		object, ok := write.objectWithoutStatus()
		if !ok {
			continue
		}
		if where, found := r.firstReorderedList(write.resource, last, object); found {
			return fmt.Sprintf("hint: %s %s; if you build it from a Go map, sort it", where, reorderedRule)
		}
		last[object.GetUID()] = object.Object
	}
	return ""
}

// withOrderPlan adds orderPlan to plans: first if it is likely to find a bug, and otherwise last.
func (r *report) withOrderPlan(plans []plan) []plan {
	if r.orderHint != "" {
		return slices.Insert(plans, 0, orderPlan)
	}
	return append(plans, orderPlan)
}

// hasUnstableOrder reports whether there is a finding that a reordered list may have caused. The
// list alone proves nothing, because a correct controller may reorder it once.
func (r *report) hasUnstableOrder() bool { return r.orderHint != "" && len(r.findings) > 0 }

// orderFirst returns the findings with orderPlan's first, because it may explain the others.
func (r *report) orderFirst() []*finding {
	i := slices.IndexFunc(r.findings, func(f *finding) bool { return f.plan == orderPlan })
	if i < 0 {
		return r.findings
	}
	return slices.Concat(r.findings[i:i+1], r.findings[:i], r.findings[i+1:])
}
