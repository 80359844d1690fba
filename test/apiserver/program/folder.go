// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"fmt"
	"os"

	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// repair repairs a data folder with a damaged log.
func repair(c *commandLine) int {
	dir, err := c.dir()
	if err != nil {
		return complain(exitError, err)
	}
	if _, err := os.Stat(dir); err != nil {
		return complain(exitError, fmt.Errorf("repair: %w", err))
	}
	if c.to != "" {
		return repairTo(dir, c.to)
	}
	s, err := file.Open(file.Options{Dir: dir, Repair: true})
	if err != nil {
		return complain(exitError, err)
	}
	for _, note := range s.Notes() {
		fmt.Println(note)
	}
	if len(s.Notes()) == 0 {
		fmt.Println(dir, "is not damaged")
	}
	if err := s.Close(); err != nil {
		return complain(exitError, err)
	}
	return 0
}
