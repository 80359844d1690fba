// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"slices"

	clusterevents "github.com/wherry-dev/wherry/test/internal/events"
)

// This file puts the likely cause of a failure at its beginning. It never makes a test fail.

// runBaseline runs the scenario without a fault, and notes a list whose order changes. If the
// controllers poll, such a list makes any run fail at random, in ways that do not point to it.
func (x *exploration) runBaseline(ctx context.Context) (*run, error) {
	r, err := x.run(ctx, plan{}, x.scenario.Settle)
	if r != nil && x.report.orderHint == "" && !x.scenario.skips(orderPlan) {
		x.report.orderHint = r.findReorderedList()
	}
	return r, err
}

// explainBaseline adds the likely causes to the error of the runs without a fault. Call it before
// the server is restored, which removes the events.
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

// withOrderPlan adds orderPlan to plans. It comes first if it is likely to find something.
func (r *report) withOrderPlan(plans []plan) []plan {
	if r.orderHint != "" {
		return slices.Insert(plans, 0, orderPlan)
	}
	return append(plans, orderPlan)
}

// hasUnstableOrder reports whether there is a finding that a reordered list may have caused. The
// list alone proves nothing, because a correct controller may reorder it once.
func (r *report) hasUnstableOrder() bool { return r.orderHint != "" && len(r.findings) > 0 }

// orderFirst returns the findings, beginning with that of orderPlan, which may explain the others.
func (r *report) orderFirst() []*finding {
	i := slices.IndexFunc(r.findings, func(f *finding) bool { return f.plan == orderPlan })
	if i < 0 {
		return r.findings
	}
	return slices.Concat(r.findings[i:i+1], r.findings[:i], r.findings[i+1:])
}
