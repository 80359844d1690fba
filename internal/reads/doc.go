// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reads defines context values that connect the code in a reconcile with its controller and
// its client. With them, that code can find out what the controller watches, or ask for a read that
// bypasses the cache.
package reads
