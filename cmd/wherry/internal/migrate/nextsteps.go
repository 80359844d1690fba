// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// printNextSteps ends the output of a successful migration to target.
func (p *project) printNextSteps(ctx context.Context, target origin.Origin) {
	if target.Checkout != "" && !p.repositoryContains(ctx, target.Checkout) {
		p.say("\nBefore you push:")
		p.say("go.mod points at the clone %s, which is outside your repository. "+
			"Your CI and your colleagues need that clone too. Push it to a host that they can read, and add it as a submodule:",
			target.Checkout)
		p.say("    git submodule add URL third_party/wherry")
		p.say(`    GOWORK=off go -C third_party/wherry/cmd/wherry build -o "$PWD/bin/wherry"`)
		p.say("    bin/wherry pin")
		p.say("See docs/projects.md#share-a-project in Wherry's repository.")
	}

	p.say("\nOne test file runs the whole operator on a simulated cluster, with its own manifests and role.")
	p.say("See docs/test-migrated.md in Wherry's repository.")
	p.say("\nNot every operator needs less memory. To see whether yours does, read docs/memory.md in Wherry's repository.")
}

// goVersion returns the version in the go line of go.mod, or "" if there is no such line.
func (p *project) goVersion() string {
	if p.mod.Go == nil {
		return ""
	}
	return p.mod.Go.Version
}

// printRaisedGo tells the user if the go line of the named file has changed, because their
// colleagues, CI and image builds will need a newer Go.
func (p *project) printRaisedGo(file, before, after string) {
	if after != before {
		p.say("The go line of %s is raised from %s to %s. Whoever builds the operator needs that version of Go.",
			file, cmp.Or(before, "none"), after)
	}
}

// printRaisedKubernetes tells the user if the migration upgraded a Kubernetes module, because the
// upgrade can cause compiler errors unrelated to Wherry. The arguments come from
// kubernetesVersions.
func (p *project) printRaisedKubernetes(before, after map[string]string) {
	// Show one module as an example, preferably client-go, which is the best known.
	for _, path := range slices.Concat([]string{clientGo}, slices.Sorted(maps.Keys(before))) {
		oldVersion, wasRequired := before[path]
		if wasRequired && semver.Compare(after[path], oldVersion) > 0 {
			p.say("The k8s.io modules in go.mod are raised, for example %s from %s to %s. "+
				"You may have to update code and libraries that use what Kubernetes has changed since then.", path, oldVersion, after[path])
			return
		}
	}
}

// repositoryContains reports whether path is inside the project's git repository. For a project
// without one, it reports whether path is inside the project.
func (p *project) repositoryContains(ctx context.Context, path string) bool {
	top, err := tool.Run(ctx, p.dir, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		top = p.dir
	}

	// Either path may lead through a symbolic link, as the temporary directory of macOS does.
	top, topErr := filepath.EvalSymlinks(top)
	path, pathErr := filepath.EvalSymlinks(path)
	relative, relativeErr := filepath.Rel(top, path)
	return topErr == nil && pathErr == nil && relativeErr == nil && filepath.IsLocal(relative)
}
