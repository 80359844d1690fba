// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// MetadataPredicate marks a predicate that reads only the metadata of objects. The cache need not
// decode whole objects to evaluate it.
type MetadataPredicate interface {
	ReadsMetadataOnly()
}
