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

// dataVariable is the environment variable in which a project's Makefile passes the DIR of make run
// DATA=DIR.
const dataVariable = "WHERRY_DATA_DIR"

// dataDir returns the absolute path of the cluster's data directory, which defaults to .wherry.
func dataDir(warnings io.Writer) (string, error) {
	dir, isSet := os.LookupEnv(dataVariable)

	// The API server's errors suggest make run DATA=DIR, but the Makefiles of older projects do not
	// pass DATA on. Only warn in that case, because such a Makefile may use DATA for something
	// else. MAKEFLAGS contains the variables from make's command line.
	if !isSet && strings.Contains(" "+os.Getenv("MAKEFLAGS"), " DATA=") {
		_, _ = fmt.Fprintf(warnings, "warning: this Makefile does not use DATA for the cluster's data directory. "+
			"Set %s instead.\n", dataVariable)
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
