// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package build compiles an operator. If the operator's scheme turns out to lack a type, the next
// build registers that type's package without changing the project's files.
package build
