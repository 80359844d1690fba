// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"

	"github.com/wherry-dev/wherry/internal/extension"
)

// Size returns a function that counts all that the tracker of a reconcile keeps about keys.
func Size[request comparable](ctx context.Context) func() int {
	r := ctx.Value(extension.ReadObserverKey{}).(*reader[request]).run
	return func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		n := len(r.readers) + len(r.missing)
		for _, w := range r.watches {
			n += len(w.notes.notes) + len(w.notes.fields)
		}
		return n
	}
}
