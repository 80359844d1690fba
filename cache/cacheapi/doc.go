// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cacheapi is machinery of the cache, which programs rarely need. It has the interfaces of a cache's informers. Packages
// that only use informers import it instead of package cache, so that they do not link the cache.
package cacheapi
