// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// WaitObserver is implemented by the client.WriteObserver that records a reconcile for the debug
// page.
type WaitObserver interface {
	// ObserveWait records what the reconciled object is waiting for. The controller cannot find
	// that out by itself, because a reconcile that waits returns no error.
	ObserveWait(reason, message string)
}
