// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package denial distinguishes the denials of admission webhooks and policies from the API server's
// own errors.
//
// A webhook chooses the status of its denial, so if it passes on a NotFound error from one of its
// own reads, a write fails with NotFound even though the object exists. Only the message reveals
// the difference. The name in the error's details is no help, because the webhook may have read an
// object of the same name, and errors from mocks often omit the name.
package denial
