// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// MetadataPredicate marks a predicate that reads only metadata, so the cache can evaluate it
// without decoding whole objects.
type MetadataPredicate interface {
	ReadsMetadataOnly()
}
