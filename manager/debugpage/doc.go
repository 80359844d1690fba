// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package debugpage serves /debug/controllers/, a page that shows what the
// controllers of a manager do, and why.
//
//	/debug/controllers/                              problems, controllers, shards, cache and leader
//	/debug/controllers/?q=web                        the objects with "web" in their names
//	/debug/controllers/replicaset                    one controller with all its objects
//	/debug/controllers/replicaset/default/web        the latest runs for one object
//	/debug/controllers/replicaset/default/web?all=1  the same, with nothing folded
//
// Browsers get HTML, other clients plain text that fits 100 columns, and
// ?format=json returns the same as JSON. The page has names of objects and
// fields, but no values. The manager serves it; programs rarely need this package.
package debugpage
