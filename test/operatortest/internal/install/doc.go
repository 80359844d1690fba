// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package install applies a project's objects to the test's cluster.
//
// It stands in for whatever gives the webhooks their certificate, such as cert-manager. It adapts
// prerequisites that were exported from another cluster, and deals with the objects that an earlier
// make run has left in a data directory.
package install
