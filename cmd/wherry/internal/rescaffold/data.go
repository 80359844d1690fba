// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"regexp"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// The lines by which a Makefile tells make run where the cluster's data is.
const (
	dataFromVariable    = "run: export WHERRY_DATA_DIR = $(DATA)\n"
	dataFromCommandLine = "run: export WHERRY_DATA_DIR = $(if $(filter command,$(origin DATA)),$(DATA),.wherry)\n"
)

var (
	// dataDefinition matches the scaffold's variable DATA with its comment.
	dataDefinition = regexp.MustCompile(`(?m)^#.*\nDATA = .*\n`)
	// dataForOperator matches a line by which make run passes the user's DATA to the operator.
	dataForOperator = regexp.MustCompile(`(?m)^(export|(override +)?ARGS|run:|\t.*bin/run)[^#\n]*\bDATA\b`)
)

// keepOwnData does not define DATA in a project from before 0.9.0, which may have a variable of
// that name in its Makefile, in an included file or in the environment. Only make run DATA=DIR
// moves its cluster, and not even that if the command already has another meaning.
func (m *Merge) keepOwnData(base, fresh scaffold.Base) {
	const name = "Makefile"
	own, err := m.project.Files.Read(name)
	if err != nil || bytes.Contains(base[name], []byte(dataFromVariable)) || bytes.Contains(own, []byte(dataFromVariable)) {
		return
	}

	line := dataFromCommandLine
	if dataForOperator.Match(own) {
		line = ""
	}

	text := dataDefinition.ReplaceAll(fresh[name], nil)
	text = bytes.Replace(text, []byte(dataFromVariable), []byte(line), 1)
	fresh[name] = bytes.Replace(text, []byte("stays in DATA, which is .wherry"), []byte("stays in .wherry"), 1)
}
