// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package gunzip decompresses the API server's responses about twice as fast as net/http, by
// using the gzip reader of github.com/klauspost/compress.
package gunzip
