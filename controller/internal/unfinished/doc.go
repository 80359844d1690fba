// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package unfinished supports the metric of unfinished objects: those that are waiting, stalled or
// failing after their last reconcile. A [Set] counts them.
//
// A reconcile's result does not always reveal the object's state, so package keep adds what it
// knows to a [Note] in the reconcile's context. The Note can also tell the controller how soon to
// reconcile the object again.
package unfinished
