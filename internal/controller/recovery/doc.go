// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package recovery is machinery of controllers, which programs rarely need. It
// records errors in user code that the controller recovered from: a predicate
// that panicked, a rate limiter that returned a negative delay, a negative
// RequeueAfter.
//
// Every fault is counted in wherry_contained_faults_total. Only the first one
// of each kind in each controller is logged, with the controller and the key,
// so that a fault that occurs for every object does not flood the log.
// A panic is logged with its stack, and so is the first one at each further place.
package recovery
