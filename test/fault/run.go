// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// problem is something that a run shows to be wrong with the controllers.
type problem struct {
	text    string
	changes []change // if the objects differ
}

func (p *problem) Error() string { return p.text }

func problemf(format string, args ...any) error { return &problem{text: fmt.Sprintf(format, args...)} }

// errNotApplicable says that a plan is impossible: a step needs what the
// controllers would have done without the fault.
var errNotApplicable = errors.New("the step needs the controllers")

// run is one run of the scenario.
type run struct {
	*exploration
	plan      plan
	traffic   *traffic
	steps     *steps
	process   *process
	opened    int // watches, before the first step
	exits     int // of managers by themselves
	timing    timing
	listings  []listing // before the first step, and after each
	recreated bool      // objects were deleted and created again
	lastError string    // with which the latest step has ended; only the first run has it

	hasStarted map[string]bool // by name, the controllers that are expected to start again after a restart
}

// run runs the scenario from the snapshot. The error is a *problem if the
// controllers are wrong, and errNotApplicable if the plan is impossible.
func (x *exploration) run(ctx context.Context, p plan, settle time.Duration) (r *run, err error) {
	if deadline.Near() {
		return nil, deadline.ErrNear
	}
	if err := x.env.Restore(ctx, x.snapshot); err != nil {
		return nil, err
	}
	if x.scenario.Reset != nil {
		x.scenario.Reset()
	}
	r = &run{exploration: x, plan: p, traffic: newTraffic(p), timing: timingFor(settle), listings: make([]listing, len(x.scenario.Steps)+1)}
	r.hasStarted = map[string]bool{}
	if r.steps, err = x.newSteps(); err != nil {
		return nil, err
	}
	if err := r.startProcess(ctx); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.stopProcess()) }()
	if err := r.settle(ctx, moment{}); err != nil {
		return r, err
	}
	r.opened = r.process.openedWatches(r.traffic)
	for step := 1; step <= len(x.scenario.Steps); step++ {
		fault, resource := p.inStep(step)
		if fault == stateSkipped { // the run ends there: later steps cannot be compared
			return r, r.skip(ctx, step, resource)
		}
		if err := r.step(ctx, step, fault, resource); err != nil {
			return r, err
		}
	}
	return r, nil
}

// isFirst reports whether there is no run to compare this one with.
func (r *run) isFirst() bool { return len(r.expected.runs) == 0 }

// step does a step with its fault, if it has one, and waits for the controllers.
func (r *run) step(ctx context.Context, step int, fault, resource string) (err error) {
	if s := r.expected.state(r.listings[step-1], r.resources()); slices.ContainsFunc(r.expected.followed(s), s.isRestartTime) {
		// Most times have whole seconds, so a restart within the same second would look like none.
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
	}
	switch fault {
	case processAway:
		r.traffic.markFaultInjected(step)
		if err = r.stopProcess(); err == nil {
			err = r.do(ctx, step)
		}
	case eventsLate, eventsLost:
		err = r.doUnseen(ctx, resource, fault == eventsLost, step)
	default:
		err = r.do(ctx, step)
	}
	if err != nil {
		return err
	}
	m := moment{step: step, from: step - 1, before: r.listings[step-1], recreated: r.recreated}
	if err := r.settle(ctx, m); err != nil {
		return err
	}
	switch late := r.traffic.takeLate(); {
	case late != nil:
		err = late(ctx)
	case r.plan == orderPlan:
		if err := r.checkOrder(ctx, step); err != nil {
			return err
		}
		return r.settle(ctx, m)
	case fault == restarted:
		m.from, m.before = step, r.listings[step]
		err = r.stopProcess()
	case fault == createdAgain:
		m.before, m.recreated, r.recreated = nil, true, true
		for _, object := range r.steps.created[step] {
			if err := r.createAgain(ctx, object); err != nil {
				return err
			}
		}
	default:
		return nil
	}
	if err != nil {
		return err
	}
	r.traffic.markFaultInjected(step)
	return r.settle(ctx, m)
}

// skip does two steps, so that the controllers never see the state between them.
func (r *run) skip(ctx context.Context, step int, resource string) error {
	if step == len(r.scenario.Steps) {
		return errNotApplicable
	}
	if err := r.doUnseen(ctx, resource, true, step, step+1); err != nil {
		return err
	}
	return r.settle(ctx, moment{step: step + 1, skipped: true})
}

// doUnseen does steps while the events of a resource are held back.
func (r *run) doUnseen(ctx context.Context, resource string, lost bool, steps ...int) error {
	r.traffic.markFaultInjected(steps[0])
	sent := r.traffic.count()
	r.traffic.holdEvents(resource)
	defer r.traffic.releaseEvents(resource, lost)
	for _, step := range steps {
		if r.do(ctx, step) != nil { // it needs their work, or a webhook that reads the cache refuses it
			return errNotApplicable
		}
	}
	for _, step := range steps {
		if err := r.awaitEvents(ctx, step, resource, sent); err != nil {
			return err
		}
	}
	_, err := r.pause(ctx)
	return err
}

// minQuiet is how long the controllers must do nothing before the objects are compared.
const minQuiet = 25 * time.Millisecond

// do calls the function of a step.
func (r *run) do(ctx context.Context, step int) error {
	r.steps.current = step
	r.traffic.beginStep(step)
	ctx, cancel := context.WithTimeout(ctx, deadline.Limit(r.limit))
	defer cancel()
	if err := r.scenario.Steps[step-1](ctx, r.steps.client); err != nil {
		if r.process.ctx.Err() != nil { // it needs the controllers or their webhooks
			return errNotApplicable
		}
		if r.lastError != "" { // probably the cause
			err = fmt.Errorf("%w\n%s", err, r.lastError)
		}
		return problemf("step %d fails: %v", step, err)
	}
	return nil
}

// resources returns those that the controllers and the steps have written, in this run
// or in the first one. Others, such as the pods of a Deployment, follow from them.
func (r *run) resources() []string {
	names := slices.Clone(r.expected.written)
	for _, written := range r.steps.written {
		names = slices.AppendSeq(names, maps.Keys(written))
	}
	r.traffic.mu.Lock()
	defer r.traffic.mu.Unlock()
	for _, request := range r.traffic.requests {
		names = append(names, request.resource)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		_, ok := r.objects.resources[name]
		return !ok // it cannot be listed
	})
}

// listed returns the resources to read: those to compare, and those that explain the names in them.
func (r *run) listed() []string {
	return slices.Compact(slices.Sorted(slices.Values(append(r.resources(), r.mentioned...))))
}

// maxLines bounds each list in a report.
const maxLines = 12

func list[T fmt.Stringer](items []T) string {
	var b strings.Builder
	for i, item := range items {
		if i == maxLines {
			fmt.Fprintf(&b, "    and %d more\n", len(items)-i)
			break
		}
		fmt.Fprintf(&b, "    %s\n", item)
	}
	return strings.TrimSuffix(b.String(), "\n")
}
