// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package restmapping provides cancellable RESTMapper lookups, because the methods of
// meta.RESTMapper take no context. It also tells a 404 for a kind or version that is not served from
// one for a missing object.
package restmapping
