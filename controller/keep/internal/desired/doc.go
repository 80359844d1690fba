// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package desired turns an object that a program has built into the body of a server-side apply. It
// sends no requests.
package desired
