// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

// Forget removes the record of a key that the controller is not responsible for.
func (r *Recorder[request]) Forget(key request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.objects, key)
	delete(r.counts, key)
}
