// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"regexp"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// These Makefile lines tell make run where to keep the cluster's data. The first honors DATA no
// matter where it was set, and the second only if it was set on the command line.
const (
	dataFromVariable    = "run: export WHERRY_DATA_DIR = $(DATA)\n"
	dataFromCommandLine = "run: export WHERRY_DATA_DIR = $(if $(filter command,$(origin DATA)),$(DATA),.wherry)\n"
)

var (
	// dataDefinition matches the scaffold's definition of DATA, including its comment.
	dataDefinition = regexp.MustCompile(`(?m)^#.*\nDATA = .*\n`)

	// dataForOperator matches a line that passes the user's own DATA to the operator in make run.
	dataForOperator = regexp.MustCompile(`(?m)^(export|(override +)?ARGS|run:|\t.*bin/run)[^#\n]*\bDATA\b`)
)

// withholdDataVariable keeps the Makefile's DATA variable out of the merge for a project that
// predates release 0.9.0. In newer scaffolds, DATA is the directory in which make run keeps the
// cluster's data. An older project may already use that name for something else, in its Makefile,
// an included file or the environment.
//
// The merged Makefile therefore honors DATA only on the command line, as in make run DATA=DIR. If
// the project already passes its own DATA to the operator, even that command means something else,
// so the variable does not affect the data directory at all.
func (m *Merge) withholdDataVariable(base, fresh scaffold.Base) {
	const name = "Makefile"
	own, err := m.project.Files.Read(name)
	if err != nil || bytes.Contains(base[name], []byte(dataFromVariable)) || bytes.Contains(own, []byte(dataFromVariable)) {
		return
	}

	exportLine := dataFromCommandLine
	if dataForOperator.Match(own) {
		exportLine = ""
	}

	text := dataDefinition.ReplaceAll(fresh[name], nil)
	text = bytes.Replace(text, []byte(dataFromVariable), []byte(exportLine), 1)
	fresh[name] = bytes.Replace(text, []byte("stays in DATA, which is .wherry"), []byte("stays in .wherry"), 1)
}
