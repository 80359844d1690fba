// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package readiness has no code. Its test lets kstatus, the library of Flux and kpt, judge keep.Ready. It is in this module so that
// kstatus reaches no importer of Wherry.
package readiness
