// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package routing connects controllers with package manager/shards, which cannot import them. A
// controller registers its watches with the shard's Router, and asks the Router whether to
// reconcile each request.
package routing
