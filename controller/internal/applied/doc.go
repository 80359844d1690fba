// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package applied is machinery for package keep. It notices when two calls of Apply in one reconcile would delete each other's children.
package applied
