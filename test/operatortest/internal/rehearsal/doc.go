// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rehearsal runs a project's operator as a local process against an embedded cluster, much
// as it would run in production. One such run is called a rehearsal. The package starts, watches
// and stops both processes, using the packages that test/operatortest/DESIGN.md lists.
//
// If the operator lacks an RBAC permission or a type in its scheme, the rehearsal records the gap
// and fills it. The operator can then carry on, so a single run finds everything that is missing.
package rehearsal
