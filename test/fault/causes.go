// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"
	"slices"

	clusterevents "github.com/wherry-dev/wherry/test/internal/events"
)

// This file adds likely causes to failure reports, above all a list whose order is unstable (see
// order.go). It only explains failures, and never fails a test itself.

// runBaseline runs the scenario without a fault. If the controllers reorder a list during that run,
// it saves a hint for the report. The hint is valuable because, with controllers that poll, an
// unstable order makes runs fail at random and with seemingly unrelated symptoms.
func (x *exploration) runBaseline(ctx context.Context) (*run, error) {
	r, err := x.run(ctx, plan{}, x.scenario.Settle)
	if r != nil && x.report.orderHint == "" && !x.scenario.skips(orderPlan) {
		x.report.orderHint = r.findReorderedList()
	}
	return r, err
}

// explainBaseline adds the likely causes to an error from a run without a fault: the hint about a
// reordered list, and the cluster's warning events. Call it before restoring the server, because
// restoring deletes the events.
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

// findReorderedList looks for two consecutive writes to an object, within the same step, that have
// a list in different orders. It returns a hint about the first such list, or "".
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

// withOrderPlan adds orderPlan, which checks for unstable lists, to plans. It goes first if a run
// without a fault has already reordered a list, since it is then likely to find a bug. Otherwise it
// goes last.
func (r *report) withOrderPlan(plans []plan) []plan {
	if r.orderHint != "" {
		return slices.Insert(plans, 0, orderPlan)
	}
	return append(plans, orderPlan)
}

// hasUnstableOrder reports whether a list was reordered without a fault and some plan has also
// found a problem, which that list may have caused. A reordering alone proves nothing, because a
// correct controller may reorder a list once.
func (r *report) hasUnstableOrder() bool { return r.orderHint != "" && len(r.findings) > 0 }

// orderFirst returns the findings with the one from orderPlan moved to the front, because an
// unstable order may explain the others.
func (r *report) orderFirst() []*finding {
	i := slices.IndexFunc(r.findings, func(f *finding) bool { return f.plan == orderPlan })
	if i < 0 {
		return r.findings
	}
	return slices.Concat(r.findings[i:i+1], r.findings[:i], r.findings[i+1:])
}
