// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// WaitObserver is implemented by the client.WriteObserver that records a reconcile for the debug
// page.
type WaitObserver interface {
	// ObserveWait records what the reconciled object is waiting for. The controller has no other way
	// of knowing, because a waiting reconcile returns no error.
	ObserveWait(reason, message string)
}
