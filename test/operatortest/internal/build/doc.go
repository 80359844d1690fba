// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package build compiles an operator. If its scheme has turned out to lack a type, the next build
// adds that type's package, without a change to the project's files.
package build
