// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reads lets code inside a reconcile learn from its context what the controller watches, and ask for a read that passes the cache.
package reads
