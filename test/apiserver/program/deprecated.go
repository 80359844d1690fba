// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/apiserver/identity"
	"github.com/wherry-dev/wherry/test/apiserver/private"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// check reports whether a data folder is damaged, and changes nothing in it.
func check(c *commandLine) int {
	dir, err := c.dir()
	if err != nil {
		return complain(exitError, err)
	}
	r, err := file.Check(dir)
	if err != nil {
		return complain(exitError, err)
	}
	printReport(r)
	if len(r.Problems) > 0 {
		return complain(exitError, fmt.Errorf("%s is damaged: apiserver repair --data-dir %s --to NEW saves what can be saved", dir, dir))
	}
	return 0
}

// repairTo writes what can be read of a data folder to a new one, with the same credentials.
func repairTo(dir, to string) int {
	credentials, err := private.ReadFile(filepath.Join(dir, identity.FileName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		fmt.Println("note: the new folder gets new credentials:", err)
	}
	if err := private.Dir(to); err != nil {
		return complain(exitError, err)
	}
	r, err := file.Repair(dir, to)
	if err == nil && len(credentials) > 0 {
		err = private.WriteFile(filepath.Join(to, identity.FileName), credentials)
	}
	if err != nil {
		return complain(exitError, err)
	}
	printReport(r)
	return 0
}

func printReport(r file.Report) {
	fmt.Printf("%s: %d keys, %d bytes, revision %d, log files %d, snapshots %d\n", r.Dir, r.Keys, r.Bytes, r.Revision, r.Segments, r.Snapshots)
	for _, note := range r.Notes {
		fmt.Println("note:", note)
	}
	if r.DroppedWrites > 0 {
		fmt.Printf("left out: %d writes behind the damage\n", r.DroppedWrites)
	}
	for _, problem := range r.Problems {
		fmt.Fprintln(os.Stderr, "problem:", problem)
	}
}
