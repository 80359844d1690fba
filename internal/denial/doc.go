// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package denial tells an admission webhook's denial from the API server's own errors.
//
// A webhook chooses the status of its denial. If it returns the NotFound of its own read, a write
// fails with NotFound although the object exists. Only the message shows the difference. The name in
// the error's details does not: the webhook may have read an object of the same name, and the
// errors of mocks often have none.
package denial
