// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/wherry-dev/wherry/test/apiserver/internal/identity"
	"github.com/wherry-dev/wherry/test/apiserver/internal/private"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// repair repairs a data folder with a damaged log.
func repair(c *commandLine) int {
	dir, err := c.storeDir()
	if err != nil {
		return complain(exitError, err)
	}
	if c.to != "" {
		return repairTo(dir, filepath.Clean(c.to))
	}
	s, err := file.Open(file.Options{Dir: dir, Repair: true})
	if err != nil {
		return complain(exitError, err)
	}
	for _, note := range s.Notes() {
		fmt.Println(note)
	}
	if err := s.Close(); err != nil {
		return complain(exitError, err)
	}
	if _, _, err := readCredentials(dir); err != nil {
		return complain(exitError, err)
	}
	if len(s.Notes()) == 0 {
		fmt.Println(dir, "is not damaged")
	}
	return 0
}

// storeDir returns the data folder if it contains files of a store, so that a wrong path does not pass for a sound folder.
func (c *commandLine) storeDir() (string, error) {
	dir, err := c.dir()
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", fmt.Errorf("%s: %w", c.command, err)
	}
	if !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return storeFile.MatchString(e.Name()) }) {
		return "", fmt.Errorf("%s contains no store: name the data folder of a server with --data-dir", dir)
	}
	return dir, nil
}

// storeFile matches the names of log segments and snapshots.
var storeFile = regexp.MustCompile(`^(log|snap)-[0-9a-f]{16}$`)

// readCredentials returns the identity file of a folder, or nil if it has none. err is why the server would refuse the file,
// with a remedy. If that is its content, damage says the same without one.
func readCredentials(dir string) (data []byte, damage string, err error) {
	path := filepath.Join(dir, identity.FileName)
	data, err = private.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	if _, err := identity.Open(dir); err != nil { // it writes nothing, as the file exists
		return nil, fmt.Sprintf("%s is damaged: %v", path, cmp.Or(errors.Unwrap(err), err)), err
	}
	return data, "", nil
}
