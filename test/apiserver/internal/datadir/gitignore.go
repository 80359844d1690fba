// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// ignoreHeading is the first line of the server's section in a .gitignore. A file that already
// contains this line is left unchanged.
const ignoreHeading = "# The credentials and the data of Wherry's API server."

// ignoreRules lists the server's files individually, because the directory may also hold the user's
// files. Names ending in .NUMBER or .tmp are temporary files used during writes.
var ignoreRules = strings.ReplaceAll(ignoreHeading+`
/LOCK
/identity.pem
/identity.pem.NUMBER
/kubeconfig
/kubeconfig.NUMBER
/log-NUMBER
/log-NUMBER.tmp
/snap-NUMBER
/snap-NUMBER.tmp
`, "NUMBER", strings.Repeat("[0-9a-f]", 16))

// HideFromGit adds the server's files to the .gitignore in dir, so that the user doesn't commit
// credentials or data by accident.
//
// It returns a note to show to the user if it modified an existing .gitignore. It also returns a
// note if it failed, because that is no reason to stop the server.
func HideFromGit(dir string) (notes []string) {
	name := filepath.Join(dir, ".gitignore")
	extended, err := addRules(name)
	switch {
	case err != nil:
		return []string{fmt.Sprintf("do not commit the credentials in %s; they could not be added to .gitignore: %v", dir, err)}
	case extended:
		return []string{"added the server's files to " + name}
	}
	return nil
}

// addRules writes ignoreRules to the named file, unless they are there already. extended reports
// whether the rules were appended to an existing file.
func addRules(name string) (extended bool, err error) {
	info, err := os.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		// The new file belongs to the server, so it ignores itself too.
		return false, appendText(name, ignoreRules+"/.gitignore\n")
	case err != nil:
		return false, err
	case !info.Mode().IsRegular(): // git does not read a .gitignore that is a symbolic link
		return false, fmt.Errorf("%s is not a regular file", name)
	}

	text, err := os.ReadFile(name)
	if err != nil || strings.Contains(string(text), ignoreHeading) {
		return false, err
	}
	return true, appendText(name, "\n"+ignoreRules)
}

func appendText(name, text string) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}
