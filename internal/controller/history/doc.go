// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package history records why a controller reconciled its objects and what it wrote, and finds
// objects that are reconciled in a loop.
//
// A Recorder records every reconcile if the controller is shown on the debug
// page. Otherwise it only counts reconciles, and records those of objects that
// are reconciled several times a second.
//
// # Loops
//
// An object is in a loop if it has been reconciled at least ten times in five
// seconds, and the runs get nowhere: the controller's writes cause its next runs,
// two writers undo each other's work, the reconciler asks to run again without a
// pause, or heartbeats wake it for nothing. Each reason is logged once; a metric
// counts the objects. The time that an object waits for a worker does not count
// towards the five seconds, because many objects in a loop slow each other down.
// However, a loop ends when its object's run hangs for 30 seconds, or all workers do.
//
// A controller that writes ever new objects, or follows what others change, makes
// progress. What can be either, such as a number that rises in each run, even inside a text, is a
// loop after a thousand runs. For an object that waits long for a worker, that includes any field
// that keeps getting new values, and any conflict with a writer outside the process.
//
// To look for a loop, a Recorder compares the old and the new object in the events of a key that
// runs often. For a large object that keeps changing, such as an EndpointSlice, an event can then
// take five times the usual CPU time.
//
// Two kinds of real loops are not found. One is a controller that keeps replacing pods after they
// have run. The other is any loop in which events cause the reconciles, if the controller has
// UsePriorityQueue: false.
//
// If many objects are in a loop and slow each other down, the report comes after about 15 runs of
// each, or after a thousand if the runs could be progress or answers to another client.
//
// # Limits
//
// The record of each controller takes at most 20 MB, because it stays within these limits:
//
//   - 500 objects. Deleted objects are dropped first, and then the healthy ones that have not run
//     for the longest time. Those that fail or run often last longer.
//   - 20 entries per object, where repeated runs share one. Runs caused by timers, the controller's
//     own writes, a status, the scheduler or the kubelet are dropped first. Errors, creations,
//     deletions and other people's edits last longer.
//   - 16 MiB of runs. The older runs of idle objects are dropped first.
//   - 300 written objects, 600 names in causes and 16 different causes per run, and 30 fields per
//     cause. The rest is only counted.
//   - 8 KiB per error. A longer message loses its middle.
package history
