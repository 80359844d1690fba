// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/apiserver/identity"
	"github.com/wherry-dev/wherry/test/apiserver/internal/shell"
	"github.com/wherry-dev/wherry/test/apiserver/private"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// check reports whether a data folder is damaged, and changes nothing in it.
func check(c *commandLine) int {
	dir, err := c.storeDir()
	if err != nil {
		return complain(exitError, err)
	}
	r, err := file.Check(dir)
	if err != nil {
		return complain(exitError, err)
	}
	_, damage, err := readCredentials(dir)
	if damage != "" {
		r.Problems = append(r.Problems, damage)
	}
	printReport(r)
	if len(r.Problems) > 0 {
		return complain(exitError, fmt.Errorf("%s is damaged: apiserver repair --data-dir %s --to NEW saves what can be saved", dir, shell.Quote(dir)))
	}
	if err != nil {
		return complain(exitError, err)
	}
	return 0
}

// repairTo writes what can be read of a data folder to a new one, with the same credentials if they are sound.
func repairTo(dir, to string) int {
	if _, err := os.Lstat(filepath.Join(to, identity.FileName)); err == nil {
		return complain(exitError, fmt.Errorf("repair: folder %s holds an %s already: name a new one", to, identity.FileName))
	}
	// A missing folder is left to Repair, which creates it only when it has something to write.
	if _, err := os.Lstat(to); err == nil {
		if err := private.Dir(to); err != nil {
			return complain(exitError, err)
		}
	}
	credentials, damage, unusable := readCredentials(dir)
	r, err := file.Repair(dir, to)
	if err == nil && len(credentials) > 0 {
		err = addCredentials(r, credentials)
	}
	if err != nil {
		return complain(exitError, err)
	}
	if unusable != nil {
		r.Notes = append(r.Notes, "the new folder gets new credentials: "+cmp.Or(damage, unusable.Error()))
	}
	printReport(r)
	return 0
}

// addCredentials completes the folder that Repair has just written. If it fails, it removes the
// store, which would keep the repair from being repeated.
func addCredentials(r file.Report, credentials []byte) error {
	err := private.WriteFile(filepath.Join(r.Dir, identity.FileName), credentials)
	if err != nil {
		for _, name := range []string{identity.FileName, "log-0000000000000001", fmt.Sprintf("snap-%016x", r.Revision)} {
			_ = os.Remove(filepath.Join(r.Dir, name)) // the folder had none of them before
		}
	}
	return err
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
