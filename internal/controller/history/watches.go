// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import "github.com/wherry-dev/wherry/internal/manager/debugpage"

// WatchErrorSetter returns the function with which one source tells the debug page why it cannot
// watch kind. An empty message removes the error. If r is nil, the function does nothing.
//
// Sources find the Recorder in their context, so the error passes through a program's wrapper of
// the source.
func (r *Recorder[request]) WatchErrorSetter(kind string) func(message string) {
	if r == nil {
		return func(string) {}
	}

	shown := &debugpage.WatchError{Kind: kind}
	return func(message string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		shown.Error = shorten(message)
		if message == "" {
			delete(r.watchErrors, shown)
		} else {
			r.watchErrors[shown] = true
		}
	}
}
