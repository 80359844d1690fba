// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package keep does the chores of a Reconcile. Its parts are plain functions on a client, and you can use each without the others
// unless this page says otherwise.
//
// # Children
//
// [Children] applies the objects that an owner should have, and deletes the others. [With] gives one child a [Rule]: [Retain], [Once]
// and [Initial] protect data, [Replace] gets past an immutable field, and [Adopt] takes an existing object. [Ready] says whether
// objects have rolled out, and [ReadyWhen] names a condition for it. See the guides to [children] and [data].
//
// # The status
//
// [Status] runs your work, and turns its error into the conditions Ready, Reconciling and Stalled. [Waiting] and [Stalled] make
// such errors, [StateOf] reads them, and [SaveStatus] writes the status early. See the guide to [the status].
//
// # Finalizers
//
// [Finalizer] runs a clean-up before an object goes. [FinalizerUsing] also keeps a Secret that the clean-up needs, and
// [ReleaseAbandoned], which needs a manager, frees such a Secret when its user is gone. See the guide to [finalizers].
//
// # External resources
//
// [External] creates and deletes a resource at a provider, inside Status. See the guide to [external resources].
//
// [children]: https://github.com/wherry-dev/wherry/blob/main/docs/children.md
// [data]: https://github.com/wherry-dev/wherry/blob/main/docs/data.md
// [the status]: https://github.com/wherry-dev/wherry/blob/main/docs/status.md
// [finalizers]: https://github.com/wherry-dev/wherry/blob/main/docs/finalizers.md
// [external resources]: https://github.com/wherry-dev/wherry/blob/main/docs/outside.md
package keep
