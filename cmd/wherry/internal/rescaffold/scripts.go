// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"path"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// checkScriptNames returns an error if the user has another file with the name of a new script.
// A conflict would not be enough: if the user kept their side, the Makefile would run their file.
func (m *Merge) checkScriptNames() error {
	var taken []string
	for name, text := range m.fresh {
		if path.Ext(name) != ".sh" || m.base[name] != nil {
			continue
		}

		own, err := m.project.Files.Read(name)
		if err == nil && !bytes.Equal(own, text) {
			taken = append(taken, name)
		}
	}
	return change.Refusal("the new Makefile needs these names for its scripts; rename your files, and commit:", taken)
}

// adviseOnIgnored names the new scripts' directory if git ignores it, because make would then fail
// in other clones. Patterns for files do no harm: the directory's own .gitignore overrides them.
func (m *Merge) adviseOnIgnored(ctx context.Context) {
	for _, name := range m.added {
		if path.Ext(name) != ".sh" {
			continue
		}

		dir := path.Dir(name)
		_, err := tool.Run(ctx, m.Dir(), "git", "check-ignore", "--quiet", "--no-index", dir+"/")
		if err == nil {
			m.advice = append(m.advice, "warning: git ignores the new scripts that the Makefile needs. Run: git add --force "+dir)
		}
		return
	}
}
