// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The latest tag is the highest version in the current branch's history, if it has the project.
func TestLatestTag(t *testing.T) {
	root := setUp(t)
	t.Setenv("GIT_CEILING_DIRECTORIES", root)
	const project = `commit() { git add --all; git commit --quiet --allow-empty --message c; }
git init --quiet; mkdir sub; echo 'module m' >go.mod; cp go.mod sub; `
	const shallow = `; commit; git clone --quiet --depth 1 "file://$PWD" clone`

	for i, tc := range []struct{ name, script, dir, want string }{
		{name: "outside git", script: "true", want: "repository cannot be read"},
		{name: "no commit", script: project, want: ErrNoTag.Error()},
		{name: "no version", script: project + "commit; git tag deployed", want: ErrNoTag.Error()},
		{name: "tag of HEAD", script: project + "commit; git tag 1.0.0", want: "1.0.0 <nil>"},
		{
			name:   "several tags",
			script: project + "for v in v1.9.0 v1.10.0 v1.10.0-rc.1 deployed; do commit; git tag -m t $v; done", want: "v1.10.0 <nil>",
		},
		{
			name:   "maintenance branch",
			script: project + "commit; git tag v1.0.0; commit; git tag v2.0.0; git checkout --quiet v1.0.0", want: "v1.0.0 <nil>",
		},
		{name: "subdirectory", script: project + "commit; git tag v2.0.0; git tag other/v3.0.0", dir: "sub", want: "v2.0.0 <nil>"},
		{name: "its own tag", script: project + "commit; git tag v2.0.0; git tag sub/v1.0.0", dir: "sub", want: "sub/v1.0.0 <nil>"},
		{name: "tag before the project", script: project + "commit; git tag v1.0.0; cp -R sub new", dir: "new", want: ErrNoTag.Error()},
		{name: "shallow clone", script: project + "commit; git tag v1.0.0" + shallow, dir: "clone", want: "fetch-depth: 0"},
	} {
		name := fmt.Sprint("case", i)
		run(t, root, "mkdir "+name+"; cd "+name+"; "+tc.script)

		tag, err := LatestTag(t.Context(), filepath.Join(root, name, tc.dir))

		expect.Contains(t, tc.name, fmt.Sprint(tag, " ", err), tc.want)
	}
}
