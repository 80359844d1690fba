// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// MetadataPredicate is a predicate that reads only the metadata of objects, so that the cache need not decode them for it.
type MetadataPredicate interface {
	ReadsMetadataOnly()
}
