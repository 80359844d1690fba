// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"reflect"

	"github.com/wherry-dev/wherry/test/operatortest/internal/variants"
)

// restore leaves a copy of the sample in place for the rest of the test. The object is usually gone
// by now, but if the check stopped early, it may still exist with the spec of either the sample or
// the last variant.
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

// replaceWithSample removes the object, which has the spec of current, recreates the sample, and
// waits until it is as ready as it was at the start. If that does not happen, replaceWithSample
// warns, and later calls skip the wait.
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

	// Continue anyway, because the variants can still reveal a panic or an invalid child.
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
