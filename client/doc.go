// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package client reads and writes Kubernetes objects through the API server. An object can be typed (a Go
// struct), unstructured, or metadata-only; the code calls this its form.
//
// [New] returns a client that talks directly to the API server. To read from a cache instead, set
// CacheOptions.Reader to a started cache. A manager does this for its client.
//
// # Options
//
// Options are applied in the same order for every verb. Later ones override earlier ones:
//
//  1. the Raw field of an options struct;
//  2. the client's defaults: field owner and field validation;
//  3. the options of the call, from left to right. MatchingLabels, MatchingFields and the other
//     options for selectors add up, whereas every other option replaces what came before it;
//  4. what a wrapped client enforces: dry run, and the namespace of a namespaced client.
package client
