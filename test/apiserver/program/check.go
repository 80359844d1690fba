// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/apiserver/internal/identity"
	"github.com/wherry-dev/wherry/test/apiserver/internal/private"
	"github.com/wherry-dev/wherry/test/apiserver/internal/shell"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// check implements the check command, which reports damage in a data directory without modifying
// it. It returns the exit code.
func check(c *commandLine) int {
	dir, err := c.storeDir()
	if err != nil {
		return complain(exitError, err)
	}
	report, err := file.Check(dir)
	if err != nil {
		return complain(exitError, err)
	}

	// If the credentials can't be read, print the report first and return that error afterwards.
	_, damage, err := readCredentials(dir)
	if damage != "" {
		report.Problems = append(report.Problems, damage)
	}
	printReport(report)

	if len(report.Problems) > 0 {
		return complain(exitError, fmt.Errorf("%s is damaged: to recover the readable data, run apiserver repair --data-dir %s --to NEW",
			dir, shell.Quote(dir)))
	}
	if err != nil {
		return complain(exitError, err)
	}
	return 0
}

// repairTo copies the readable data in dir to newDir, along with the credentials if they are
// usable. It returns the exit code.
func repairTo(dir, newDir string) int {
	if _, err := os.Lstat(filepath.Join(newDir, identity.FileName)); err == nil {
		return complain(exitError, fmt.Errorf("repair: directory %s already contains %s: choose a new directory", newDir, identity.FileName))
	}

	// An existing directory must be private. Leave a missing one to Repair, which creates it only when
	// there is something to write.
	if _, err := os.Lstat(newDir); err == nil {
		if err := private.Dir(newDir); err != nil {
			return complain(exitError, err)
		}
	}

	credentials, damage, credentialsErr := readCredentials(dir)
	report, err := file.Repair(dir, newDir)
	if err == nil && len(credentials) > 0 {
		err = addCredentials(report, credentials)
	}
	if err != nil {
		return complain(exitError, err)
	}

	if credentialsErr != nil {
		report.Notes = append(report.Notes, "generating new credentials for the new directory: "+cmp.Or(damage, credentialsErr.Error()))
	}
	printReport(report)
	return 0
}

// addCredentials writes the identity file into the directory that Repair has just filled. On
// failure it also removes the new store, which would otherwise make a second repair reject the
// directory.
func addCredentials(report file.Report, credentials []byte) error {
	err := private.WriteFile(filepath.Join(report.Dir, identity.FileName), credentials)
	if err != nil {
		for _, name := range []string{identity.FileName, "log-0000000000000001", fmt.Sprintf("snap-%016x", report.Revision)} {
			// None of these files existed before the repair.
			_ = os.Remove(filepath.Join(report.Dir, name))
		}
	}
	return err
}

func printReport(r file.Report) {
	fmt.Printf("%s: %d keys, %d bytes, revision %d, log files %d, snapshots %d\n",
		r.Dir, r.Keys, r.Bytes, r.Revision, r.Segments, r.Snapshots)
	for _, note := range r.Notes {
		fmt.Println("note:", note)
	}
	if r.DroppedWrites > 0 {
		fmt.Printf("dropped %d writes that follow the damaged data\n", r.DroppedWrites)
	}
	for _, problem := range r.Problems {
		fmt.Fprintln(os.Stderr, "problem:", problem)
	}
}
