// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package credentials compares the credentials of a rest.Config with those of an HTTP client.
// client-go ignores the config's if it is given both, so a client that is meant to act as a tenant
// would have the operator's permissions.
package credentials
