// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"

	"github.com/wherry-dev/wherry/internal/extension"
)

// Size lets the external tests look for leaks. Given the context of a reconcile, it returns a
// function that counts the tracker's entries at any later time. The count must be zero once the
// objects of all keys are gone.
func Size[request comparable](ctx context.Context) func() int {
	state := ctx.Value(extension.ReadObserverKey{}).(*readSet[request]).run
	return func() int {
		state.mu.Lock()
		defer state.mu.Unlock()

		entries := len(state.readers) + len(state.missing) // keys, and the kinds that they wait for
		for _, watch := range state.watches {
			recordedReads := &watch.notes
			entries += len(recordedReads.notes) + len(recordedReads.fields)
		}
		return entries
	}
}
