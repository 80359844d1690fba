// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rehearsal starts, watches and stops the embedded cluster and a project's operator, which
// runs as a local process. It connects the packages that test/operatortest/DESIGN.md lists.
//
// If the operator lacks an RBAC permission or a type in its scheme, the rehearsal records the gap
// and fills it. The operator can then carry on, so a single run finds everything that is missing.
package rehearsal
