// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import "k8s.io/apimachinery/pkg/types"

// Because sets the cause for subsequent adds.
//
// Deprecated: Use [Traced.SetCause].
func (t *Traced[T]) Because(source string, e Event, object types.NamespacedName) {
	t.SetCause(source, e, object)
}

// Next finishes the last key and takes the next one. If last is the zero Taken, nothing is
// finished.
//
// Deprecated: Use Finish and Take.
func (t *Traced[T]) Next(last Taken[T]) (next Taken[T], shutdown bool) {
	// Prefer the Next method of a user's queue, because only that queue can recognize its own zero
	// Taken.
	if q, ok := t.Causal.(interface {
		Next(Taken[T]) (Taken[T], bool)
	}); ok {
		return q.Next(last)
	}

	t.Finish(last)
	return t.Take()
}
