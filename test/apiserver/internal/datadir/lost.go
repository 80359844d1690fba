// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import "fmt"

// LostError reports that the data directory, or a file in it, was deleted or replaced while the
// server was running.
type LostError struct {
	Dir string

	// File is the name of the file that was found to be deleted or replaced. It is empty if the
	// path Dir now refers to a different directory.
	File string
}

func (e *LostError) Error() string {
	if e.File == "" {
		return fmt.Sprintf("the data directory %s was deleted or replaced while the server was running: that path now refers to a new "+
			"directory, and all acknowledged writes are in the old one; restart the server, and next time stop it first",
			e.Dir)
	}
	return fmt.Sprintf("the data directory %s, or its file %s, was deleted or replaced while the server was running: "+
		"restart the server, and next time stop it first", e.Dir, e.File)
}
