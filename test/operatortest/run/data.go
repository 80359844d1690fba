// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// dataVariable is the environment variable in which a project's Makefile passes the DIR of make run
// DATA=DIR.
const dataVariable = "WHERRY_DATA_DIR"

// dataDir returns the absolute path of the cluster's data directory, which defaults to .wherry.
func dataDir() (string, error) {
	dir := os.Getenv(dataVariable)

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
