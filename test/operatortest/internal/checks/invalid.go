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

// checkChildrenAreValid returns an error if the operator could not create a child of the object
// that was created at createdAt, because the child is invalid.
func (c *specCheck) checkChildrenAreValid(ctx context.Context, now snapshot, createdAt time.Time) error {
	var invalid []string
	for rejection, lastSeen := range now.writes.Rejections {
		_, sampleHadIt := c.sample.writes.Rejections[rejection]
		if sampleHadIt || lastSeen.Before(createdAt) {
			continue // this variant is not the cause
		}

		kind, err := c.Client.RESTMapper().KindFor(rejection.Resource.WithVersion(""))
		if err != nil {
			return err
		}
		child := written.Key{GroupVersionKind: kind, NamespacedName: rejection.Name}
		if c.isMissing(ctx, child) {
			invalid = append(invalid, fmt.Sprintf("%s: %s", child, rejection.Causes))
		}
	}

	if len(invalid) == 0 {
		return nil
	}
	// Name the same child in each run, whatever the order of the map.
	slices.Sort(invalid)
	return fmt.Errorf("the API server rejects the child %s", invalid[0])
}

// isMissing reports whether a rejected child is known not to exist. If it does exist, the rejection
// is harmless: a retry has worked, or the operator has only tried to change an immutable field.
func (c *specCheck) isMissing(ctx context.Context, child written.Key) bool {
	if child.Name == "" {
		return true
	}
	stored, err := c.get(ctx, child)
	return err == nil && stored == nil
}
