// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package priorityqueue is the work queue of a controller.
//
// It holds each key at most once, returns the ready key with the highest
// priority first, keeps delayed keys until they are due, and never returns a
// key that a worker is still processing.
//
// # Order
//
// Ready keys are ordered by priority (highest first) and, within a priority,
// by arrival. Adding a key that is already queued keeps the higher priority
// and the earlier due time. A key whose priority is raised goes to the end of
// the new priority. A key that is added while a worker has it keeps its place.
//
// Low priorities do not starve. Once the oldest ready key has waited for ten
// seconds, one of every four calls of Get returns the oldest key, whatever its
// priority. A key therefore waits at most ten seconds, plus four calls of Get
// for each key that became ready before it.
//
// # Shutdown
//
// ShutDown stops the queue at once: queued keys are dropped and every Get
// returns. ShutDownWithDrain still returns the ready keys and waits until all
// of them are done, until ShutDown is called, or until there has been no
// progress for two minutes. Both can be called more than once.
//
// A queue starts no goroutine; one timer serves all delayed keys.
package priorityqueue
