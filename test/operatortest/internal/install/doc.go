// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package install applies a project's objects to the test's cluster.
//
// It stands in for whatever provisions the webhooks' certificate, such as cert-manager. It also
// adapts prerequisites that were exported from another cluster, and handles objects that an earlier
// make run left in a data directory.
package install
