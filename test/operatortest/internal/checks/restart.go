// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// UnstableAdvice says why an operator may change a field again and again.
const UnstableAdvice = "Look for the time, a random value or the order of a map. Store a generated value only once, as keep.Once does."

// Restart returns an error if two restarts of the operator both change the same field.
func Restart(ctx context.Context, target Target) (Report, error) {
	o := &observer{Target: target}
	err := o.checkRestart(ctx)
	return o.Report, err
}

func (o *observer) checkRestart(ctx context.Context) error {
	if err := o.begin(ctx); err != nil {
		return err
	}
	first, err := o.restart(ctx)
	if err != nil {
		return err
	}

	for _, exception := range o.Except {
		if !o.now.Has(exception) {
			return fmt.Errorf("the exception %q names nothing that the operator has written: "+
				`use a kind, or a kind and a path without list indexes, such as "Secret.data.token"`, exception)
		}
	}
	if len(first) == 0 {
		return nil
	}

	// A single change may be the end of earlier work.
	second, err := o.restart(ctx)
	if err != nil {
		return err
	}
	var unstable []written.Field
	var exceptions []string
	for _, field := range second {
		if slices.ContainsFunc(first, func(f written.Field) bool { return f.Exception() == field.Exception() }) {
			unstable, exceptions = append(unstable, field), append(exceptions, field.Exception())
		}
	}
	if len(unstable) == 0 {
		o.Notes = append(o.Notes, "Only the first of two restarts changed\n"+written.Describe(first))
		return nil
	}

	slices.Sort(exceptions)
	return fmt.Errorf("each restart of the operator changes\n%s\n%s\nIf that is intended, call: %s",
		written.Describe(unstable), UnstableAdvice, o.callWith("CheckRestart", slices.Compact(exceptions)...))
}

// restart returns what a new process changes, less the exceptions.
func (o *observer) restart(ctx context.Context) (changed []written.Field, err error) {
	before := o.now.State
	if err := o.Running.StopOperator(); err != nil {
		return nil, err
	}
	// Most timestamps have whole seconds, so let the next one begin.
	time.Sleep(time.Second - time.Duration(time.Now().Nanosecond()))
	if err := o.Running.RestartOperator(ctx); err != nil {
		return nil, err
	}

	o.now.Reconciles = 0
	reconciled, err := o.settle(ctx, fewPolls, manyPolls)
	if err != nil {
		return nil, fmt.Errorf("after a restart: %w", err)
	}
	if !reconciled {
		o.warn("was not reconciled after a restart, so CheckRestart has not checked its children. Check the controller's predicates.")
	}

	for _, field := range o.now.ChangedSince(before) {
		if slices.ContainsFunc(o.Except, field.IsWithin) {
			continue
		}

		// An object that the operator has deleted again, such as a probe, leaves no change.
		stored, err := o.get(ctx, field.Key)
		if err != nil {
			return nil, err
		}
		if stored.GetUID() != "" {
			changed = append(changed, field)
		}
	}
	return changed, nil
}
