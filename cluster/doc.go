// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cluster combines what a program needs to work with one Kubernetes cluster: a client that reads from a
// cache, the cache, a RESTMapper and event recorders. Each manager has one. More clusters can be added to a
// manager with its method Add.
//
// # How the parts are joined
//
// manager.New calls [New], which does three things:
//
//  1. It creates the cache with cache.New. The cache has no informers yet.
//  2. It creates the client with client.New, and passes the cache as CacheOptions.Reader. GetClient returns this client.
//  3. It creates a second client without a cache. GetAPIReader returns that one.
//
// A Get or List of the first client goes to the cache, unless the kind is in CacheOptions.DisableFor or the object is unstructured.
// The first read of a kind starts an informer, which lists and watches it. Later reads copy objects out of the informer's store
// and send no request.
//
// Writes always go to the API server, and reach the cache as events of the watch. The client also tells the cache of each write, so
// that a read can wait for that event.
package cluster
