// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"reflect"

	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// restore is the last step of CheckSpecs. It puts back the sample, the object that the test passed
// in, so that the rest of the test can use it.
//
// Usually the check has deleted the object by now. If it stopped early, the object may still exist,
// either with its original spec or with that of last, the most recent variant.
func (c *specCheck) restore(ctx context.Context, last variants.Variant) error {
	now, err := c.Observe(ctx)
	if err != nil {
		return err
	}

	hasOwnSpec := !now.IsGone() && reflect.DeepEqual(now.Obj.Object["spec"], c.ownSpec.Spec)
	if !hasOwnSpec {
		return c.replaceWithSample(ctx, last)
	}
	if !c.hasRecovered(now) {
		return c.replaceWithSample(ctx, c.ownSpec)
	}
	return nil
}

// replaceWithSample deletes the object, recreates it with its original spec, and waits until it is
// as ready as it was before the check. current is the variant that the old object has. If the new
// object does not become ready, replaceWithSample only warns, and later calls do not wait for
// readiness.
func (c *specCheck) replaceWithSample(ctx context.Context, current variants.Variant) error {
	if err := c.remove(ctx, current); err != nil {
		return err
	}

	before, err := c.Observe(ctx)
	if err != nil {
		return err
	}
	if err := c.Create(ctx, c.ownSpec.Spec, before.Writes); err != nil {
		return err
	}
	if _, err := c.SettleOnSample(ctx, before, subject.UntilComplete, c.Sample.Status()); err != nil {
		return err
	}

	_, err = c.WaitUntil(ctx, "it was created again with its own spec, but is not ready", c.hasRecovered)
	if !subject.IsTolerable(err) {
		return err
	}

	// Continue anyway, because the variants can still reveal a panic or an invalid child.
	c.staysUnready = true
	c.report.Warnf("is not as before CheckSpecs: %v. If the test sets a child's status by hand, "+
		"set it again for each new child, from a goroutine.", err)
	return nil
}

// hasRecovered reports whether the object exists, is not being deleted, and is ready. Readiness is
// not required if the sample was unready to begin with, or if an earlier replacement never became
// ready.
func (c *specCheck) hasRecovered(now subject.Snapshot) bool {
	if now.IsGone() || now.Obj.GetDeletionTimestamp() != nil {
		return false
	}

	sample := c.Sample.Status()
	if sample.IsKnownUnready() || c.staysUnready {
		return true
	}
	return now.IsReady(sample)
}
