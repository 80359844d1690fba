// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package debugpage describes /debug/controllers/, a page that shows what the controllers of a
// manager do, and why. The manager serves it on its PprofBindAddress.
//
//	/debug/controllers/                              problems, controllers, shards, cache and leader
//	/debug/controllers/?q=web                        the objects with "web" in their names
//	/debug/controllers/replicaset                    one controller with all its objects
//	/debug/controllers/replicaset?sort=runs          the same, by name, runs, slowest, last or state
//	/debug/controllers/replicaset?sort=-runs         the same, in reverse order
//	/debug/controllers/replicaset/default/web        the latest runs for one object
//	/debug/controllers/replicaset/default/web?all=1  the same, with nothing folded
//
// Browsers get HTML, other clients plain text that fits 100 columns, and
// ?format=json returns the same as JSON. The page has names of objects and
// fields, but no values.
//
// The text never breaks a word or a command, so a very long one can exceed the 100 columns.
//
// The record of each controller is limited, as docs/debugging.md describes, and the page says where
// something was dropped. In HTML and text, an object has the state "deleted" if the cache does not
// have it.
//
// A list counts an object's runs of the last four to five minutes or, if there were none, all its
// runs. The count includes the runs that the record has dropped.
//
// Most causes name an event and its object. "channel" is an event of a source.Channel. TrackReads
// has two causes of its own. "kind added or removed" says that a kind which the reconciler reads has
// come or gone, as when its CRD is installed. "recheck" says that an object which it has read may
// have changed without an event for this reconciler.
package debugpage
