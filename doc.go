// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package wherry is a framework for Kubernetes operators, with the API of controller-runtime. This package re-exports the names
// that most operators need. Each name is documented in the package that defines it.
//
// # Write an operator
//
// Programs usually import this package as ctrl:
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
// [NewManager] connects to a cluster. [NewControllerManagedBy] has your reconciler called when a ReplicaSet or one of its pods
// changes. The first example below is such a program in full. For an operator with a kind of its own, follow
// docs/tutorial.md in Wherry's repository. docs/README.md there lists all guides.
//
// # Read a complete controller
//
// The program in examples/replicaset does the work of Kubernetes' own ReplicaSet controller, with
// events, webhooks and shards. In a clone of Wherry, make run starts it on a small cluster.
//
// # Use it in an existing program
//
// [github.com/wherry-dev/wherry/cluster.New] gives any program a client that reads from a cache, without a manager.
// docs/embedding.md in Wherry's repository shows how it fits in with your own flags, logger and
// metrics. A program that uses controller-runtime can keep its imports: see compat/README.md there.
//
// # The main packages
//
// To read and write objects:
//
//   - [github.com/wherry-dev/wherry/client] sends requests to the API server.
//   - [github.com/wherry-dev/wherry/cache] keeps objects in memory, and updates them by watch.
//   - [github.com/wherry-dev/wherry/cluster] joins the two, so that reads show your own writes.
//
// To run controllers:
//
//   - [github.com/wherry-dev/wherry/manager] starts and stops everything, elects a leader, and serves metrics and probes.
//   - [github.com/wherry-dev/wherry/controller/builder] says which changes lead to a reconcile.
//   - [github.com/wherry-dev/wherry/controller/reconcile] has the interface that you implement.
//   - [github.com/wherry-dev/wherry/controller/keep] manages children, the status and finalizers.
//   - [github.com/wherry-dev/wherry/webhook/admission] sets defaults and validates objects.
//
// To test:
//
//   - [github.com/wherry-dev/wherry/client/fake] is a client without a server.
//   - [github.com/wherry-dev/wherry/test/envtest] starts a real API server.
package wherry
