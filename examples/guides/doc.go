// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package guides has the examples that the pages in docs show as whole files. The tests in
// test/integration/cluster run them.
//
// Several pages show a SiteReconciler, which is the name that a project expects. So some examples
// have a package of their own.
package guides
