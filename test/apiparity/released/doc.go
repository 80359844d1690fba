// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package released has only tests. They compare the checkout with each release, which they read from
// the git history, so they need a full clone.
//
// One case is a public package or a Makefile of one release. For a package, apidiff must find no
// incompatible change, other than those in the table contradictions. A Makefile must keep its
// documented targets. To add a release, append its commit to releases in released_test.go. To
// repeat a failure, run "go test ./released" in test/apiparity.
package released
