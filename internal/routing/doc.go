// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package routing connects controllers with package manager/shards, which cannot import them. A controller tells the shard
// what it watches, and asks it whether to reconcile a request.
package routing
