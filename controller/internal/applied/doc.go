// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package applied is machinery for package keep. It notices when two calls of Apply in one reconcile work against each other.
//
// One call may delete what another one wants: that is how a program makes stages or a replacement by hand. Such calls are rejected
// only if they would destroy data, or if they really undo each other.
package applied
