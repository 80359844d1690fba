// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"strings"
	"time"
)

// manyPackages is the size from which a build takes long enough to show its progress.
const manyPackages = 50

// A buildProgress reads the standard error of a go command with -v, and tells the user whenever the
// compiler has come to another tenth of the packages.
type buildProgress struct {
	project *project
	start   time.Time
	total   int // the packages to compile

	begun   int
	tenths  int    // as last reported
	partial string // the start of a line whose end has not arrived
}

// Write implements io.Writer.
func (b *buildProgress) Write(text []byte) (int, error) {
	lines := strings.Split(b.partial+string(text), "\n")
	lines, b.partial = lines[:len(lines)-1], lines[len(lines)-1]
	for _, line := range lines {
		if b.total >= manyPackages && isImportPath(line) {
			b.addPackage()
		}
	}
	return len(text), nil
}

func (b *buildProgress) addPackage() {
	b.begun++

	// A package that has begun is not done yet, so leave it to the verdict to announce the end.
	if tenths := min(10*b.begun/b.total, 9); tenths > b.tenths {
		b.tenths = tenths
		b.project.say("... %d%% of the packages, %s", 10*tenths, time.Since(b.start).Round(time.Second))
	}
}

// isImportPath tells the lines that -v adds from the go command's messages.
func isImportPath(line string) bool { return line != "" && !strings.ContainsAny(line, " \t:") }
