// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package wherry re-exports the names that most operators need, so that a single import is enough. Each name is
// documented in the package that defines it.
//
// Programs usually import it as ctrl:
//
//	import ctrl "github.com/wherry-dev/wherry"
//
//	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{Scheme: scheme})
//	...
//	err = ctrl.NewControllerManagedBy(mgr).
//		For(&appsv1.ReplicaSet{}).
//		Owns(&corev1.Pod{}).
//		Complete(&Reconciler{Client: mgr.GetClient()})
//	...
//	err = mgr.Start(ctrl.SetupSignalHandler())
//
// The first example below is such a program in full. For an operator with a kind of its own, follow the [tutorial].
// Package [github.com/wherry-dev/wherry/controller/keep] manages children, the status and finalizers.
//
// [tutorial]: https://github.com/wherry-dev/wherry/blob/main/docs/tutorial.md
package wherry
