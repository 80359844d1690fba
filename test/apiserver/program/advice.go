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

// withDataAdvice adds advice on choosing another data directory to a datadir.UnsuitableError,
// tailored to the command that the user typed. It returns other errors unchanged.
func (c *commandLine) withDataAdvice(err error) error {
	if !errors.As(err, new(datadir.UnsuitableError)) {
		return err
	}

	err = fmt.Errorf("%w. The data needs a local disk with Unix permissions, not NFS or WSL's /mnt/c", err)
	switch {
	case c.startedByMake():
		// Ignore the error, because the name serves only to keep different projects' data apart.
		projectDir, _ := os.Getwd()
		return fmt.Errorf("%w. To use another directory: %s%s",
			err, c.startedBy, dataArgument("/var/tmp/wherry-"+filepath.Base(projectDir)))
	case c.startedBy != "":
		return fmt.Errorf("%w. Choose another directory with --data-dir", err)
	}
	return err
}

// dataVariable returns the argument to append to a make command so that it uses the current data
// directory. It returns "" if the program was not started by make, or no argument is needed.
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
