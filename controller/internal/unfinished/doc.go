// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package unfinished counts the objects whose last reconcile ended waiting, stalled or failing.
package unfinished
