// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// A trial records the results for one variant, which is a modified copy of the spec of the sample,
// the object that the test passed in. CheckSpecs can try a variant in two ways: by updating the
// existing object, and by creating a new one.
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

// storedOutcome returns the outcome for a variant that the API server accepted, given the state
// before the write and the operator's reaction to it.
func storedOutcome(before subject.Snapshot, after subject.Reaction) outcome {
	return outcome{stored: true, reconciled: after.Reconciled, changedChild: after.Writes.Changes != before.Writes.Changes}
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

// tryUpdate tries v as an update. It applies v's spec to the object, waits for the operator to
// react, and reverts the spec. Unless it returns an error, the object ends up equivalent to the
// sample, ready for the next variant.
func (c *specCheck) tryUpdate(ctx context.Context, v variants.Variant) (outcome, error) {
	before, err := c.Observe(ctx)
	if err != nil {
		return outcome{}, err
	}

	changed, err := c.setSpec(ctx, before.Obj, v.Spec)
	if errors.Is(err, subject.ErrRejected) {
		return outcome{rejection: err}, nil
	}
	if err != nil {
		return outcome{}, err
	}
	if !changed {
		return outcome{}, nil // a defaulting webhook restored the omitted value
	}

	after, err := c.Settle(ctx, before, subject.UntilReconciled, c.Sample.Status())
	if subject.IsTimeout(err) && before.Activity.Busy {
		// The operator was already busy before the update, so v is not the cause.
		return outcome{}, fmt.Errorf("%w: %w", subject.ErrNeverIdle, err)
	}
	if err != nil {
		return outcome{}, err
	}

	result := storedOutcome(before, after)
	result.neverIdle, err = c.changeBack(ctx, v, after)
	return result, err
}

// changeBack reverts the object from v's spec to the sample's. If the change cannot be undone, as
// with an enlarged volume, or the object does not become ready again, it deletes and recreates the
// object. It reports whether the operator stayed busy with both specs.
func (c *specCheck) changeBack(ctx context.Context, v variants.Variant, withVariant subject.Reaction) (neverIdle bool, err error) {
	changed, err := c.setSpec(ctx, withVariant.Obj, c.ownSpec.Spec)
	if err != nil && !errors.Is(err, subject.ErrRejected) {
		return false, fmt.Errorf("after the change back: %w", err)
	}
	if !changed {
		return false, c.replaceWithSample(ctx, v)
	}

	after, err := c.SettleOnSample(ctx, withVariant.Snapshot, subject.UntilComplete, c.Sample.Status())
	if err != nil {
		return false, fmt.Errorf("after the change back: %w", err)
	}

	// Staying busy after one change may just mean a long rollout. Staying busy after both suggests
	// that the operator never stops.
	neverIdle = withVariant.NeverIdle && after.NeverIdle
	if neverIdle {
		if err := c.checkCanGoOn(withVariant); err != nil {
			return neverIdle, err
		}
	}
	if !c.hasRecovered(after.Snapshot) {
		return neverIdle, c.replaceWithSample(ctx, c.ownSpec)
	}
	return neverIdle, nil
}

// tryCreation tries v as a new object. It creates the object, waits for the operator to react, and
// deletes it again. If v only omits fields, it also checks that the children are valid.
func (c *specCheck) tryCreation(ctx context.Context, v variants.Variant) (outcome, error) {
	before, err := c.Observe(ctx)
	if err != nil {
		return outcome{}, err
	}

	createdAt := time.Now()
	earlierFailures := c.Failures().Count
	err = c.Create(ctx, v.Spec, before.Writes)
	if errors.Is(err, subject.ErrRejected) {
		return outcome{rejection: err}, nil
	}
	if err != nil {
		return outcome{}, err
	}

	quiet := subject.UntilReconciled
	if v.OnlyOmits {
		quiet = subject.UntilComplete
	}
	after, err := c.Settle(ctx, before, quiet, c.Sample.Status())
	if err != nil {
		return outcome{}, err
	}
	result := storedOutcome(before, after)
	result.neverIdle = after.NeverIdle && c.Sample.NeverIdle
	if result.neverIdle {
		if err := c.checkCanGoOn(after); err != nil {
			return result, err
		}
	}

	// Require valid children only if v merely omits fields. A made-up value, such as the pull policy
	// "invented", may make a child invalid through no fault of the operator.
	if v.OnlyOmits {
		if err := c.checkChildrenAreValid(ctx, after, createdAt, earlierFailures); err != nil {
			return result, err
		}
	}
	return result, c.remove(ctx, v)
}

// setSpec replaces the spec of the object, and reports whether the stored spec has changed. current
// is the object as it was last read.
func (c *specCheck) setSpec(ctx context.Context, current *unstructured.Unstructured, spec any) (changed bool, err error) {
	if current == nil {
		return false, nil // the operator deleted the object, as some do with finished ones
	}

	// Use a JSON patch: a merge patch keeps omitted fields, and an update could hit a conflict.
	data, err := json.Marshal([]map[string]any{{"op": "add", "path": "/spec", "value": spec}})
	if err != nil {
		return false, err
	}
	patched := current.DeepCopy()
	err = c.Write(ctx, func() error { return c.Client.Patch(ctx, patched, client.RawPatch(types.JSONPatchType, data)) })
	if err != nil {
		return false, err
	}
	return patched.GetGeneration() != current.GetGeneration(), nil
}
