// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package builder creates controllers with a chain of calls:
//
//	err := builder.ControllerManagedBy(mgr).
//		For(&appsv1.ReplicaSet{}).
//		Owns(&corev1.Pod{}).
//		Complete(reconciler)
//
// For names the kind to reconcile. Owns also reconciles an object when one of its children changes,
// and Watches maps the events of any other kind to the objects to reconcile.
//
// With [TypedBuilder.TrackReads], most controllers need neither Owns nor Watches. An object is then
// reconciled again whenever something changes that its last reconcile has read with the manager's
// client and the reconcile's context, such as a child or a Secret that it names:
//
//	err := builder.ControllerManagedBy(mgr).
//		For(&appsv1.ReplicaSet{}).
//		TrackReads().
//		Complete(reconciler)
//
// Complete and Build return all errors of the chain together. [WebhookManagedBy] registers webhooks
// in the same way.
//
// [Builder] is an alias, so go doc shows its methods as those of [TypedBuilder]. The guides are
// docs/controllers.md and docs/references.md in Wherry's repository.
package builder
