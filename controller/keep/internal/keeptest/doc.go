// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package keeptest has the fixtures that the tests of keep and its internal packages share. Only
// tests may import it.
//
// Most tests reconcile a [Site], and start from one of these:
//
//   - [NewSite] returns a plain fake client.
//   - [NewFixture] returns a client that records requests, and can fail them.
//   - [SiteOperator] runs a real controller against an API server in memory.
//   - [NewMailOperator] reconciles a resource at a simulated provider.
package keeptest
