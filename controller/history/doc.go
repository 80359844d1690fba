// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package history records why a controller reconciled its objects and what it
// wrote, and finds objects that are reconciled in a loop. Programs rarely need
// this package: controllers use it.
//
// A Recorder records every reconcile if the controller is shown on the debug
// page. Otherwise it only counts reconciles, and records those of objects that
// are reconciled several times a second.
//
// # Loops
//
// An object is in a loop if it has been reconciled at least ten times in five
// seconds and three quarters of these runs had the same reason: the
// controller's own write, a field that two writers change in turns, a request
// to run again without a pause, or a field of no interest. Each reason is
// logged once; a metric counts the objects.
//
// Runs that make progress do not count: those caused by an object that had no
// event in these five seconds, such as the next of many pods to be created.
package history
