// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package memo has the typed cache in which reconcilers remember what a restart may lose.
package memo
