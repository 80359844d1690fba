// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"

	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// A Subject is an object under test, with its state at the start of the check. Its methods observe,
// delete and create the object.
type Subject struct {
	Observer
	Sample Baseline // never changes
}

// Await is the first step of each check. It waits until the operator has finished with the target's
// object, and returns an error if that is gone or was never reconciled. If the object is not ready
// or keeps failing, Await only adds a warning to report.
func Await(ctx context.Context, target Target, report *Report) (*Subject, error) {
	o := newObserver(ctx, target)
	sample, err := o.awaitSample(ctx, report)
	if err != nil {
		return nil, err
	}
	return &Subject{Observer: o, Sample: sample}, nil
}

// Other returns another object of the same operator in its current state, or nil if that object is
// gone or being deleted.
func (s *Subject) Other(ctx context.Context, key written.Key) (*Subject, error) {
	o := s.Observer
	o.Object = key
	now, err := o.Observe(ctx)
	if err != nil || now.IsGone() || now.Obj.GetDeletionTimestamp() != nil {
		return nil, err
	}

	lastingError, err := o.LastingError(ctx, now)
	if err != nil {
		return nil, err
	}
	return &Subject{Observer: o, Sample: Baseline{Reaction: Reaction{Snapshot: now}, LastingError: lastingError}}, nil
}
