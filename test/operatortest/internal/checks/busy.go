// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

const (
	// maxBusyTime limits CheckSpecs when the operator never becomes idle because it polls other
	// objects. Each variant (a modified copy of the sample's spec) then takes several seconds, so 200
	// of them would exceed go test's default timeout.
	maxBusyTime = 3 * time.Minute

	// timeToFinish is how long before go test's timeout CheckSpecs stops in that situation. It leaves
	// time to restore the sample and run the rest of the test.
	timeToFinish = 2 * time.Minute
)

// countOtherObjects returns how many objects of the sample's kind exist besides the sample, which
// is the object that the test passed in.
func (c *specCheck) countOtherObjects(ctx context.Context) int {
	var all unstructured.UnstructuredList
	all.SetGroupVersionKind(c.Object.GroupVersion().WithKind(c.Object.Kind + "List"))

	// The list fails if even one object cannot be converted. That should not fail the check.
	if err := c.Running.WithOperator(func() error { return c.Client.List(ctx, &all) }); err != nil {
		c.report.Notef("CheckSpecs assumes that the object is the only one of its kind: %v", err)
	}
	return max(len(all.Items)-1, 0)
}

// checkCanGoOn decides whether CheckSpecs continues after the operator stayed busy both with the
// sample's spec and with a variant. A correct operator can look like that if it polls other objects
// of the kind. If that seems to be the case and there is time left, checkCanGoOn returns nil.
// Otherwise it returns ErrNeverIdle with the likely cause.
func (c *specCheck) checkCanGoOn(withVariant subject.Reaction) error {
	hasTime := time.Since(c.beganAt) < maxBusyTime && goTestLeavesAtLeast(timeToFinish)
	if hasTime && withVariant.ReconciledAmongOthers {
		return nil
	}
	return fmt.Errorf("%w. %s", subject.ErrNeverIdle, c.whyBusy())
}

// goTestLeavesAtLeast reports whether at least wait remains until go test's timeout.
func goTestLeavesAtLeast(wait time.Duration) bool {
	return deadline.Limit(deadline.Never) >= wait
}

// warnIfRestless warns if CheckSpecs carried on although the operator never stopped reconciling.
func (c *specCheck) warnIfRestless(trials []*trial) {
	// The check assumed that other objects kept the operator busy. But the metrics do not name
	// objects, so the real cause may have been a reconcile loop on the sample.
	if slices.ContainsFunc(trials, (*trial).wasNeverIdle) {
		c.report.Warnf("was checked while the operator was never idle, so CheckSpecs may have missed a mistake. %s", c.whyBusy())
		return
	}

	// The metrics can also miss a loop. If two writers keep undoing each other's changes, each can be
	// idle half of the time. Look for a loop in the operator's log as well.
	if loop, found := c.loggedLoop(); found && c.isOfSample(loop) && !c.Sample.BecameQuiet {
		c.report.Warnf("is reconciled again and again. %s", describeLoop(loop))
	}
}

// whyBusy returns the likely reasons why the operator is never idle, with their remedies.
func (c *specCheck) whyBusy() string {
	var reasons []string
	if c.OtherObjects > 0 {
		reasons = append(reasons, "If it polls the other objects of this kind, call CheckSpecs before you create them.")
	}

	loop, found := c.loggedLoop()
	if found {
		reasons = append(reasons, describeLoop(loop))
	}

	// Add the general advice unless the logged loop is a complete explanation. It is not if it
	// concerns another object, since that loop may have ended, or if it comes from requeueing, since
	// the log does not say why a reconciler requeues.
	if !found || !c.isOfSample(loop) || strings.Contains(loop.Remedy, "RequeueAfter") {
		reasons = append(reasons, subject.BusyAdvice)
	}
	return strings.Join(reasons, " ")
}

// loggedLoop returns the first reconcile loop that the operator logged for the sample. If there is
// none, it returns the first loop of any object. An operator logs each cause only once, so a loop
// that also affects the sample may appear under another object's name.
func (c *specCheck) loggedLoop() (loop operatorlog.Loop, found bool) {
	loops := c.Running.Loops()
	if len(loops) == 0 {
		return operatorlog.Loop{}, false
	}

	for _, loop := range loops {
		if c.isOfSample(loop) {
			return loop, true
		}
	}
	return loops[0], true
}

func (c *specCheck) isOfSample(loop operatorlog.Loop) bool {
	return loop.Object == strings.TrimPrefix(c.Object.NamespacedName.String(), "/")
}

func describeLoop(loop operatorlog.Loop) string {
	return fmt.Sprintf("The operator has logged a loop for %s: %s. Remedy: %s.", loop.Object, loop.Reason, loop.Remedy)
}
