// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !unix

package private

import "io/fs"

// There is no such flag on this system, but creating a file with O_EXCL does not follow links either.
const noFollow = 0

func checkOwner(string, fs.FileInfo) error { return nil }

func syncDir(string) error { return nil }
