// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package restmapping provides cancellable RESTMapper lookups, because the methods of
// meta.RESTMapper take no context.
package restmapping
