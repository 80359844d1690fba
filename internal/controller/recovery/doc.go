// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package recovery records errors in user code that a controller recovered from, such as a
// predicate that panicked, a rate limiter that returned a negative delay, or a negative
// RequeueAfter.
//
// Every fault is counted in wherry_contained_faults_total. Only the first one
// of each kind in each controller is logged, with the controller and the key,
// so that a fault that occurs for every object does not flood the log.
// A panic is logged with its stack, and so is the first one at each further place.
package recovery
