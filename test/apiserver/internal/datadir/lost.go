// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import "fmt"

// LostError says that a running server's data directory is no longer the one that it has locked.
type LostError struct {
	Dir  string
	File string // the name of the file that shows it; empty if Dir leads to another directory
}

func (e *LostError) Error() string {
	if e.File == "" {
		return fmt.Sprintf("the data folder %s was deleted or replaced while the server was running: that path leads to another "+
			"folder now, and all confirmed writes are in the former one; start the server again, and next time stop it first", e.Dir)
	}
	return fmt.Sprintf("the data folder %s, or its file %s, was deleted or replaced while the server was running: "+
		"start the server again, and next time stop it first", e.Dir, e.File)
}
