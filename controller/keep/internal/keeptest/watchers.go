// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keeptest

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// These types stand in for a controller, and tell keep what it watches.
type (
	WatchesNothing struct{}
	OwnsAllKinds   struct{}               // sees the objects that have a controller reference
	TracksAllReads struct{ OwnsAllKinds } // has TrackReads, and so sees all that it reads
)

func (WatchesNothing) Watches(schema.GroupKind) bool { return false }

func (OwnsAllKinds) Watches(schema.GroupKind) bool { return true }

func (TracksAllReads) ChildIsUntracked(context.Context, schema.GroupKind) {}
