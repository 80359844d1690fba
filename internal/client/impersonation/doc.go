// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package impersonation applies the Impersonate field of a rest.Config to an HTTP client that was
// not made from that config. client-go ignores the field then, so a client that is meant to act as
// a tenant would have the operator's permissions.
package impersonation
