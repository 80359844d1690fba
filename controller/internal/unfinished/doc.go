// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package unfinished counts the objects whose last reconcile ended waiting, stalled or failing. It also carries what package
// keep tells the controller about such an object: its condition, and by when it must be reconciled again.
package unfinished
