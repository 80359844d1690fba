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
)

const (
	// maxBusyTime is how long CheckSpecs continues while other objects keep the operator busy. Each
	// variant then takes several seconds, so 200 of them would exceed go test's default timeout.
	maxBusyTime = 3 * time.Minute

	// timeToFinish is how much of go test's timeout a busy check reserves for restoring the sample and
	// for the rest of the test.
	timeToFinish = 2 * time.Minute
)

// countOtherObjects returns the number of other objects of the sample's kind.
func (c *specCheck) countOtherObjects(ctx context.Context) int {
	var all unstructured.UnstructuredList
	all.SetGroupVersionKind(c.Object.GroupVersion().WithKind(c.Object.Kind + "List"))

	// A single object that cannot be converted fails the list, but should not fail the check.
	if err := c.Running.WithOperator(func() error { return c.Client.List(ctx, &all) }); err != nil {
		c.report.notef("CheckSpecs assumes that the object is the only one of its kind: %v", err)
	}
	return max(len(all.Items)-1, 0)
}

// checkCanGoOn decides whether to continue with an operator that was never idle with either the
// sample's spec or a variant. It returns nil if the operator seems to be polling other objects and
// there is time left. Otherwise it returns errNeverIdle with the likely cause.
func (c *specCheck) checkCanGoOn(withVariant reaction) error {
	hasTime := time.Since(c.beganAt) < maxBusyTime && goTestLeavesAtLeast(timeToFinish)
	if hasTime && withVariant.reconciledAmongOthers {
		return nil
	}
	return fmt.Errorf("%w. %s", errNeverIdle, c.whyBusy())
}

// goTestLeavesAtLeast reports whether a wait of the given length would end before go test's
// timeout.
func goTestLeavesAtLeast(wait time.Duration) bool {
	return deadline.Limit(deadline.Never) >= wait
}

// warnIfRestless warns if the operator never settled, even though that did not stop the check.
func (c *specCheck) warnIfRestless(trials []*trial) {
	// The metrics do not name objects, so a loop on the sample can look like polling of the others.
	if slices.ContainsFunc(trials, (*trial).wasNeverIdle) {
		c.report.warnf("was checked while the operator was never idle, so CheckSpecs may have missed a mistake. %s", c.whyBusy())
		return
	}

	// Check the log too, because two writers that take turns can each be idle half of the time.
	if loop, found := c.loggedLoop(); found && c.isOfSample(loop) && !c.sample.becameQuiet {
		c.report.warnf("is reconciled again and again. %s", describeLoop(loop))
	}
}

// whyBusy returns the likely reasons why the operator is never idle, with their remedies.
func (c *specCheck) whyBusy() string {
	var reasons []string
	if c.otherObjects > 0 {
		reasons = append(reasons, "If it polls the other objects of this kind, call CheckSpecs before you create them.")
	}

	loop, found := c.loggedLoop()
	if found {
		reasons = append(reasons, describeLoop(loop))
	}

	// Add the general advice unless the loop explains everything. Another object's loop may have
	// ended, and the log does not say why a reconciler requeues.
	if !found || !c.isOfSample(loop) || strings.Contains(loop.Remedy, "RequeueAfter") {
		reasons = append(reasons, busyAdvice)
	}
	return strings.Join(reasons, " ")
}

// loggedLoop returns the first loop that the operator logged for the sample. It falls back to any
// object's loop, because an operator logs each cause only once, even if it affects many objects.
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
