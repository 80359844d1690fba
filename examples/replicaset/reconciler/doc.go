// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reconciler is a complete ReplicaSet controller. It adopts, creates, deletes and releases pods until their number is the
// one in the spec, and updates the status. It is the longest example of a controller with Wherry.
//
// Most controllers must remember their own writes ("expectations"), because their cache may not contain them yet. This one does
// not: reads of the client include its own writes. That is the default. A program that embeds the
// reconciler can call RequireReadYourWrites to check that its manager's options keep it.
//
// # Differences from the controller of Kubernetes
//
// The cases in test/integration/replicaset check that both behave alike, also where the documentation of Kubernetes says something else. These
// differences are intended:
//
//   - Deletions and adoptions contain the UID of the pod, and adoptions also its version. So they fail if the pod was replaced or
//     adopted by others.
//   - There is one event for a batch of refused pods, not one for each pod.
//   - The status is patched with an optimistic lock, so conditions of others remain. It is written after the pods and already
//     includes them, so it has no intermediate numbers.
package reconciler
