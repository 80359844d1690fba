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

// ignoreHeading begins our part of a .gitignore. A file that has it is left as it is.
const ignoreHeading = "# The credentials and the data of Wherry's API server."

// ignoreRules match only the server's files, because the directory may hold the user's too. The
// names with a suffix are those of files that are being written.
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

// HideFromGit lists the server's files in the .gitignore of a data directory. It returns a note if
// it has extended the user's own .gitignore, or has failed, which is no reason to stop a server.
func HideFromGit(dir string) (notes []string) {
	name := filepath.Join(dir, ".gitignore")
	extended, err := addRules(name)
	switch {
	case err != nil:
		return []string{fmt.Sprintf("take care not to commit the credentials in %s, which git may not ignore: %v", dir, err)}
	case extended:
		return []string{"added the server's files to " + name}
	}
	return nil
}

func addRules(name string) (extended bool, err error) {
	info, err := os.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, appendText(name, ignoreRules+"/.gitignore\n")
	case err != nil:
		return false, err
	case !info.Mode().IsRegular(): // git does not follow a link
		return false, fmt.Errorf("%s is not a plain file", name)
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
