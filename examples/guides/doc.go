// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package guides contains the examples that the pages in docs show as whole files. The tests in
// test/integration/cluster run them.
//
// Some examples are in their own package, because several pages define a SiteReconciler, which is
// the name that a project expects.
package guides
