// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package unfinished counts the objects that are waiting, stalled or failing after their last
// reconcile. It also lets package keep tell the controller the condition of such an object, and how
// soon it must be reconciled again.
package unfinished
