// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reconciler keeps a database at a provider for each Database. docs/outside.md explains it.
package reconciler
