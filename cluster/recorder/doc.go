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
package recorder
