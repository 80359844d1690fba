// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
	"github.com/wherry-dev/wherry/test/apiserver/internal/shell"
)

// startedByMake reports whether the command that the user typed was a make target.
func (c *commandLine) startedByMake() bool { return strings.HasPrefix(c.startedBy, "make ") }

// withDataAdvice tells the user how to choose another data directory if err is a
// datadir.UnsuitableError. The advice depends on the command that they typed: DATA=... for make, or
// else --data-dir. Other errors are returned unchanged.
func (c *commandLine) withDataAdvice(err error) error {
	if !errors.As(err, new(datadir.UnsuitableError)) {
		return err
	}

	err = fmt.Errorf("%w. The data needs a local disk with Unix permissions, not NFS or WSL's /mnt/c", err)
	switch {
	case c.startedByMake():
		// The project's name only keeps the data of different projects apart, so ignore the error.
		projectDir, _ := os.Getwd()
		return fmt.Errorf("%w. To use another directory: %s%s",
			err, c.startedBy, dataArgument("/var/tmp/wherry-"+filepath.Base(projectDir)))
	case c.startedBy != "":
		return fmt.Errorf("%w. Choose another directory with --data-dir", err)
	}
	return err
}

// dataVariable returns the " DATA=dir" argument that the user must add to their make command to
// restart the cluster with the same data directory. It returns "" if the program was not started by
// make, or no argument is needed.
func (c *commandLine) dataVariable() string {
	if !c.startedByMake() || c.dataDir == "" {
		return ""
	}

	// The default directory needs no argument. Compare the directories instead of their paths,
	// because make resolves symbolic links.
	dataInfo, dataErr := os.Stat(c.dataDir)
	defaultInfo, defaultErr := os.Stat(defaultDir)
	if dataErr == nil && defaultErr == nil && os.SameFile(dataInfo, defaultInfo) {
		return ""
	}
	return dataArgument(c.dataDir)
}

// dataArgument returns " DATA=dir", with dir escaped for both make and the shell.
func dataArgument(dir string) string {
	return " DATA=" + shell.Quote(strings.ReplaceAll(dir, "$", "$$"))
}
