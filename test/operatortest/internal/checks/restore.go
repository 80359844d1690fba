// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"reflect"

	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// restore leaves an object like the sample for the rest of the test. Usually the object is gone by
// now. If the check has stopped early, it may have the sample's spec, or that of the variant last.
func (c *specCheck) restore(ctx context.Context, last variants.Variant) error {
	now, err := c.observe(ctx)
	if err != nil {
		return err
	}

	hasOwnSpec := !now.isGone() && reflect.DeepEqual(now.obj.Object["spec"], c.ownSpec.Spec)
	if !hasOwnSpec {
		return c.replaceWithSample(ctx, last)
	}
	if !c.hasRecovered(now) {
		return c.replaceWithSample(ctx, c.ownSpec)
	}
	return nil
}

// replaceWithSample removes the object, which has the spec of current. It then creates the sample
// again, and waits until that is as ready as it was at the beginning. If it does not get that far,
// replaceWithSample warns, and later calls do not wait for it.
func (c *specCheck) replaceWithSample(ctx context.Context, current variants.Variant) error {
	if err := c.remove(ctx, current); err != nil {
		return err
	}

	before, err := c.observe(ctx)
	if err != nil {
		return err
	}
	if err := c.create(ctx, c.ownSpec.Spec, before.writes); err != nil {
		return err
	}
	if _, err := c.settleOnSample(ctx, before, untilComplete, c.sample.status()); err != nil {
		return err
	}

	_, err = c.waitUntil(ctx, "it was created again with its own spec, but is not ready", c.hasRecovered)
	if !isTolerable(err) {
		return err
	}

	// The variants can still show a panic or an invalid child, so go on.
	c.staysUnready = true
	c.report.warnf("is not as before CheckSpecs: %v. If the test sets a child's status by hand, "+
		"set it again for each new child, from a goroutine.", err)
	return nil
}

// hasRecovered reports whether the object exists, and is ready if that can be expected.
func (c *specCheck) hasRecovered(now snapshot) bool {
	if now.isGone() || now.obj.GetDeletionTimestamp() != nil {
		return false
	}

	sample := c.sample.status()
	if sample.isKnownUnready() || c.staysUnready {
		return true
	}
	return now.isReady(sample)
}
