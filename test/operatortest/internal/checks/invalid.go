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

// checkChildrenAreValid returns an error if the operator built an invalid child for the object that
// CheckSpecs just created. For example, omitting an optional image may yield a Deployment that the
// API server rejects.
//
// The last two arguments exclude problems of earlier objects with the same name. createdAt is when
// this object was created, and earlierFailures is how many errors had been logged for the name by
// then.
func (c *specCheck) checkChildrenAreValid(ctx context.Context, now subject.Reaction, createdAt time.Time, earlierFailures int) error {
	rejected, err := c.rejectedChildren(ctx, now.Snapshot, createdAt)
	if err != nil {
		return err
	}
	if len(rejected) > 0 {
		return fmt.Errorf("the API server rejects the child %s", rejected[0])
	}

	return c.checkChildrenHaveNames(ctx, now, earlierFailures)
}

// rejectedChildren describes each child that the API server has rejected since createdAt and that
// is still missing. The result is sorted, so that every run reports the same child first.
func (c *specCheck) rejectedChildren(ctx context.Context, now subject.Snapshot, createdAt time.Time) ([]string, error) {
	var rejected []string
	for rejection, lastSeen := range now.Writes.Rejections {
		_, sampleHadIt := c.Sample.Writes.Rejections[rejection]
		if sampleHadIt || lastSeen.Before(createdAt) {
			continue // this variant is not the cause
		}

		kind, err := c.Client.RESTMapper().KindFor(rejection.Resource.WithVersion(""))
		if err != nil {
			return nil, err
		}
		child := written.Key{GroupVersionKind: kind, NamespacedName: rejection.Name}

		// If an invalid child used generateName, there is no name under which to look for a successful
		// retry, so always report it.
		hasGeneratedName := child.Name == "" && !rejection.Malformed
		if hasGeneratedName || c.isMissing(ctx, child, lastSeen, now.Writes) {
			rejected = append(rejected, fmt.Sprintf("%s: %s", child, rejection.Causes))
		}
	}

	slices.Sort(rejected)
	return rejected, nil
}

// isMissing reports whether a rejected child is known not to exist. If it does exist, the rejection
// was harmless: either a retry succeeded, or the operator merely tried to change an immutable
// field.
func (c *specCheck) isMissing(ctx context.Context, child written.Key, rejectedAt time.Time, writes written.State) bool {
	if child.Name != "" {
		stored, err := c.Get(ctx, child)
		return err == nil && stored == nil
	}

	// The API server could not decode the child, so its name was not logged. Any later object of the
	// same kind may be the successful retry.
	for key, record := range writes.Objects {
		if key.GroupKind() == child.GroupKind() && record.CreatedAt.After(rejectedAt) {
			return false
		}
	}
	return true
}
