// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package recorder records Kubernetes events, which kubectl describe shows for an object.
//
// [EventRecorder] writes events of events.k8s.io/v1. [Provider.GetEventRecorderFor] returns recorders for the
// older core/v1 API. The program's role needs the permissions create and patch for events in the API group it
// uses.
//
// Recording never blocks and returns no errors. Events are sent in the background by client-go's rules: repeated
// events are counted instead of created again, and core/v1 events have a rate limit per object.
//
// These limits apply:
//
//   - Up to 1,000 core/v1 events wait to be sent. After 25 events of one type about an object,
//     further such events are limited to one every five minutes.
//   - Up to 10,000 events of events.k8s.io wait to be sent, without a rate limit and in any order.
//   - Events of events.k8s.io that differ only in their notes count as repeats, unlike those of
//     core/v1. Only the first note is kept. Another reason, action or related object makes a new
//     event, and so does a change of the object.
//   - The count of a repeated event of events.k8s.io is sent when it reaches 2, then every 30
//     minutes, and when the repeats end.
//
// Thousands of events that are queued for a slow API server can exceed the memory limit of a new
// project's pod.
package recorder
