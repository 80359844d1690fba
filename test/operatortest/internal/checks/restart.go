// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// UnstableAdvice gives the usual reasons why an operator keeps changing a field.
const UnstableAdvice = "Look for the time, a random value or the order of a map. Store a generated value only once, as keep.Once does."

// Restart implements CheckRestart. It restarts the operator and compares what the old and the new
// process wrote. If a field changed, it restarts the operator again, and returns an error if that
// field changes a second time. Warnings and notes go into report.
func Restart(ctx context.Context, target subject.Target, report *subject.Report) error {
	object, err := subject.Await(ctx, target, report)
	if err != nil {
		return err
	}
	c := restartCheck{Subject: object, report: report}

	afterFirst, err := c.restartOperator(ctx)
	if err != nil {
		return err
	}
	if err := checkExceptions(target.Except, afterFirst.Writes); err != nil {
		return err
	}
	firstChanges, err := c.changesBetween(ctx, c.Sample.Writes, afterFirst.Writes)
	if err != nil {
		return err
	}
	if len(firstChanges) == 0 {
		return nil
	}

	// A single change proves nothing, because the new process may have finished work that the old one
	// postponed with RequeueAfter. Check whether a second restart changes the same field.
	afterSecond, err := c.restartOperator(ctx)
	if err != nil {
		return err
	}
	secondChanges, err := c.changesBetween(ctx, afterFirst.Writes, afterSecond.Writes)
	if err != nil {
		return err
	}

	unstable := changedAgain(firstChanges, secondChanges)
	if len(unstable) == 0 {
		report.Notef("Only the first of two restarts changed\n%s", written.Describe(firstChanges))
		return nil
	}
	return fmt.Errorf("each restart of the operator changes\n%s\n%s\nIf that is intended, call: %s",
		written.Describe(unstable), UnstableAdvice, callWith(target, "CheckRestart", exceptionsFor(unstable)...))
}

// restartCheck holds the state shared by the steps of Restart.
type restartCheck struct {
	*subject.Subject
	report *subject.Report
}

// restartOperator replaces the operator's process, waits until the new one has finished
// reconciling, and returns the resulting state.
func (c restartCheck) restartOperator(ctx context.Context) (subject.Snapshot, error) {
	if err := c.Running.StopOperator(); err != nil {
		return subject.Snapshot{}, err
	}

	// Wait for the next second. Most timestamps are in whole seconds, so the new process could
	// otherwise write the same value as the old one.
	nextSecond := time.Now().Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(nextSecond))
	if err := c.Running.RestartOperator(ctx); err != nil {
		return subject.Snapshot{}, err
	}

	after, err := c.SettleOnSample(ctx, subject.Snapshot{}, subject.AfterRestart, c.Sample.Status())
	if err != nil {
		return subject.Snapshot{}, fmt.Errorf("after a restart: %w", err)
	}
	if !after.Reconciled {
		c.report.Warnf("was not reconciled after a restart, so CheckRestart has not checked its children. Check the controller's predicates.")
	}
	return after.Snapshot, nil
}

// changesBetween returns the fields that the operator changed between two states, apart from those
// that the test allows to change through its except arguments.
func (c restartCheck) changesBetween(ctx context.Context, before, after written.State) ([]written.Field, error) {
	var changes []written.Field
	for _, field := range after.ChangedSince(before) {
		if slices.ContainsFunc(c.Except, field.IsWithin) {
			continue
		}

		// Ignore objects that are gone, because some operators create one at startup to test a permission
		// and then delete it.
		stored, err := c.GetChild(ctx, field.Key)
		if err != nil {
			return nil, err
		}
		if stored != nil {
			changes = append(changes, field)
		}
	}
	return changes, nil
}

// checkExceptions returns an error if one of CheckRestart's except arguments matches nothing that
// the operator wrote, because that argument is probably misspelt.
func checkExceptions(exceptions []string, writes written.State) error {
	for _, exception := range exceptions {
		if !writes.Has(exception) {
			return fmt.Errorf("the exception %q names nothing that the operator has written: "+
				`use a kind, or a kind and a path without list indexes, such as "Secret.data.token"`, exception)
		}
	}
	return nil
}

// changedAgain returns the fields in second that are also in first. It ignores object names and
// list indexes, so that it catches a Job that each process creates under a new name.
func changedAgain(first, second []written.Field) []written.Field {
	changedFirst := exceptionsFor(first)

	var again []written.Field
	for _, field := range second {
		if slices.Contains(changedFirst, field.Exception()) {
			again = append(again, field)
		}
	}
	return again
}

// exceptionsFor returns the except arguments that would allow fields to change, sorted and without
// duplicates.
func exceptionsFor(fields []written.Field) []string {
	var exceptions []string
	for _, field := range fields {
		exceptions = append(exceptions, field.Exception())
	}
	slices.Sort(exceptions)
	return slices.Compact(exceptions)
}
