// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// WaitObserver is the client.WriteObserver of a reconcile that is recorded for the debug page.
type WaitObserver interface {
	// ObserveWait notes what the object waits for. The reconcile returns no error for that, so the controller cannot tell.
	ObserveWait(reason, message string)
}
