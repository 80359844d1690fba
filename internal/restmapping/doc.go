// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package restmapping provides RESTMapper lookups that return when a context ends. The methods of
// meta.RESTMapper take no context.
package restmapping
