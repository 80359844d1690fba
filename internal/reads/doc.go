// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reads defines context values that connect the code in a reconcile to its controller and
// client. They let that code find out what the controller watches, or request a read that bypasses
// the cache.
package reads
