// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// dataVariable is how a project's Makefile passes on its DATA.
const dataVariable = "WHERRY_DATA_DIR"

// dataDir returns the absolute path of the cluster's data directory.
func dataDir(warnings io.Writer) (string, error) {
	dir, passed := os.LookupEnv(dataVariable)
	// The server's errors advise DATA in older projects too, where it may have another meaning.
	if !passed && strings.Contains(" "+os.Getenv("MAKEFLAGS"), " DATA=") {
		_, _ = fmt.Fprintf(warnings, "warning: with this Makefile, DATA does not move the cluster's data. "+
			"To move it, write %s in its place.\n", dataVariable)
	}
	// zsh does not expand the tilde in make run DATA=~/x.
	if dir == "~" || strings.HasPrefix(dir, "~/") {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("find the data directory %s: %w", dir, err)
		}
		dir = filepath.Join(home, dir[1:])
	}
	return filepath.Abs(cmp.Or(dir, ".wherry"))
}
