// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cache contains the tests of the root module's cache and cluster packages that need a real API server.
package cache
