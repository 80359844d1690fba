// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package packed stores the cache's objects as the bytes that the API server sent. Compressed, they
// take a fraction of the memory of the Go struct. An object is decoded when it is read. Its name,
// labels and owners can be read without decoding all of it.
//
// Clients can decode answers in protobuf and JSON into an [Object], as into any other Go type.
package packed
