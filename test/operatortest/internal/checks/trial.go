// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// A trial is a variant with the outcomes of trying it.
type trial struct {
	variant          variants.Variant
	update, creation outcome
}

// An outcome records what happened to a variant when it was tried as an update or as a new object.
// It is the zero value if that step did not run.
type outcome struct {
	rejection    error // why the API server rejected the variant, or nil
	stored       bool  // the API server accepted it without defaulting it back to the sample
	reconciled   bool  // the operator reconciled afterwards
	changedChild bool  // the operator created or changed an object
	neverIdle    bool  // the operator was busy all the time, both with it and with the sample's spec
}

// storedOutcome returns the outcome of a variant that was stored after the snapshot before.
func storedOutcome(before snapshot, after reaction) outcome {
	return outcome{stored: true, reconciled: after.reconciled, changedChild: after.writes.Changes != before.writes.Changes}
}

// newTrials returns a trial for each of the first limit variants.
func newTrials(all []variants.Variant, limit int) []*trial {
	var trials []*trial
	for _, v := range all[:min(len(all), limit)] {
		trials = append(trials, &trial{variant: v})
	}
	return trials
}

// wasReconciled reports whether the operator saw the variant as either an update or a new object.
func (t *trial) wasReconciled() bool {
	return t.update.reconciled || t.creation.reconciled
}

// wasRejected reports whether the API server rejected the creation and did not store the update
// either. A rejected update alone just means that the field is immutable.
func (t *trial) wasRejected() bool {
	return !t.update.stored && t.creation.rejection != nil
}

// wasNeverIdle reports whether the operator was busy throughout the update or the creation.
func (t *trial) wasNeverIdle() bool {
	return t.update.neverIdle || t.creation.neverIdle
}

// needsCreation reports whether a new object can reveal more than the update did.
func (t *trial) needsCreation() bool {
	// Only a new object can show that an omission makes a child invalid. In an update, the API server
	// may reject even a valid child because one of its fields is immutable.
	if t.variant.OnlyOmits {
		return true
	}

	// If the update changed nothing, the operator may use the field only when it creates a child.
	return !t.update.changedChild
}

// tryUpdate applies the spec of v to the object, lets the operator react, and reverts the spec. On
// success, it leaves an object equivalent to the sample.
func (c *specCheck) tryUpdate(ctx context.Context, v variants.Variant) (outcome, error) {
	before, err := c.observe(ctx)
	if err != nil {
		return outcome{}, err
	}

	changed, err := c.setSpec(ctx, before.obj, v.Spec)
	if errors.Is(err, errRejected) {
		return outcome{rejection: err}, nil
	}
	if err != nil {
		return outcome{}, err
	}
	if !changed {
		return outcome{}, nil // a defaulting webhook restored the omitted value
	}

	after, err := c.settle(ctx, before, untilReconciled, c.sample.status())
	if isTimeout(err) && before.activity.Busy {
		// The operator was already busy before the update, so v is not the cause.
		return outcome{}, fmt.Errorf("%w: %w", errNeverIdle, err)
	}
	if err != nil {
		return outcome{}, err
	}

	result := storedOutcome(before, after)
	result.neverIdle, err = c.changeBack(ctx, v, after)
	return result, err
}

// changeBack reverts the object from the spec of v to the sample's. If the change cannot be undone,
// as with an enlarged volume, it replaces the object. It reports whether the operator was never
// idle with either spec.
func (c *specCheck) changeBack(ctx context.Context, v variants.Variant, withVariant reaction) (neverIdle bool, err error) {
	changed, err := c.setSpec(ctx, withVariant.obj, c.ownSpec.Spec)
	if err != nil && !errors.Is(err, errRejected) {
		return false, fmt.Errorf("after the change back: %w", err)
	}
	if !changed {
		return false, c.replaceWithSample(ctx, v)
	}

	after, err := c.settleOnSample(ctx, withVariant.snapshot, untilComplete, c.sample.status())
	if err != nil {
		return false, fmt.Errorf("after the change back: %w", err)
	}

	// One busy wait may be a long rollout, but two in a row with different specs mean endless work.
	neverIdle = withVariant.neverIdle && after.neverIdle
	if neverIdle {
		if err := c.checkCanGoOn(withVariant); err != nil {
			return neverIdle, err
		}
	}
	if !c.hasRecovered(after.snapshot) {
		return neverIdle, c.replaceWithSample(ctx, c.ownSpec)
	}
	return neverIdle, nil
}

// tryCreation creates the object with the spec of v, lets the operator react, and deletes the
// object again.
func (c *specCheck) tryCreation(ctx context.Context, v variants.Variant) (outcome, error) {
	before, err := c.observe(ctx)
	if err != nil {
		return outcome{}, err
	}

	createdAt := time.Now()
	earlierFailures := c.failures().Count
	err = c.create(ctx, v.Spec, before.writes)
	if errors.Is(err, errRejected) {
		return outcome{rejection: err}, nil
	}
	if err != nil {
		return outcome{}, err
	}

	quiet := untilReconciled
	if v.OnlyOmits {
		quiet = untilComplete
	}
	after, err := c.settle(ctx, before, quiet, c.sample.status())
	if err != nil {
		return outcome{}, err
	}
	result := storedOutcome(before, after)
	result.neverIdle = after.neverIdle && c.sample.neverIdle
	if result.neverIdle {
		if err := c.checkCanGoOn(after); err != nil {
			return result, err
		}
	}

	// An invented value, such as the pull policy "invented", may legitimately make a child invalid.
	if v.OnlyOmits {
		if err := c.checkChildrenAreValid(ctx, after, createdAt, earlierFailures); err != nil {
			return result, err
		}
	}
	return result, c.remove(ctx, v)
}
