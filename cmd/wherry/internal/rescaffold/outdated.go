// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// oldestRelease is the oldest release whose scaffold this command upgrades, and oldestCommit is its
// commit. An older scaffold must first be merged by that release's own command.
//
// A merge records its release only if the scaffold has changed, so oldestRelease must be one that
// changed a file of every project, as 0.26.0 changed cmd/main.go. Otherwise, a project could still
// be refused after that release has merged it.
const (
	oldestRelease = "0.26.0"
	oldestCommit  = "ca971435"
)

// CheckRelease returns an error if the project that contains dir last received its scaffold from a
// release that is too old for this command. The error lists the shell commands that bring the
// scaffold up to date. command is the version or checkout that the running command was built from.
//
// A module without a readable record of its scaffold passes, because only a merge needs that
// record, and [Plan] reports what is wrong with it.
func CheckRelease(command origin.Origin, dir string) error {
	p, err := project.Open(dir)
	if err != nil {
		return nil
	}
	record, err := scaffold.ReadRecord(p.Files)
	// A record in plain text names no release, and semver sorts that before all others.
	if err != nil || semver.Compare("v"+record.Release, "v"+oldestRelease) >= 0 {
		return nil
	}

	merge, note, err := mergeWithOldest(command)
	if err != nil {
		return fmt.Errorf("nothing was changed: the project's scaffold must first be merged by Wherry %s: %w", oldestRelease, err)
	}
	lines := slices.Concat([]string{"cd " + tool.Quote(p.Files.Dir)}, merge, []string{
		"git add --all .",
		"git commit --message 'Merge the scaffold of Wherry " + oldestRelease + "' .",
	})
	return fmt.Errorf("nothing was changed: the project's scaffold is older than Wherry %s, so that release must merge it first.\n"+
		"Read the changelog back to your version, because some of its steps prevent a loss of data. "+
		"Then commit your work, and run:\n\n  %s\n\n"+
		"If the merge stops, for example at a conflict or because an uninstall target must be renamed, "+
		"do what it says, commit, and run these commands again.\n%s\n"+
		"Once the merge is committed, repeat this command",
		oldestRelease, strings.Join(lines, " &&\n  "), note)
}

// mergeWithOldest returns the shell commands that run wherry upgrade --scaffold of oldestRelease,
// and a sentence about their effect. They take that release from where command came from, so the
// user of a clone downloads nothing from Wherry's module path.
func mergeWithOldest(command origin.Origin) (lines []string, note string, err error) {
	if command.Checkout == "" {
		// With an explicit version, that release also accepts a project whose modules are newer.
		note = "The merge downloads Wherry, so keep the GOPRIVATE and git settings with which you installed this command."
		return []string{"go run " + origin.Root + "/cmd/wherry@" + oldestCommit + " upgrade --scaffold " + oldestCommit}, note, nil
	}

	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, "", err
	}
	source := filepath.Join(cache, "wherry-"+oldestRelease)
	program := tool.Quote(filepath.Join(source, "bin", "wherry"))

	// The project usually points at the clone, which is newer by now. A second clone or a worktree
	// would refuse that as a downgrade, whereas a copy without a history cannot tell.
	lines = []string{
		"mkdir -p " + tool.Quote(source),
		"git -C " + tool.Quote(command.Checkout) + " archive " + oldestCommit + " | tar -x -f - -C " + tool.Quote(source),
		"GOWORK=off go -C " + tool.Quote(filepath.Join(source, "cmd", "wherry")) + " build -o " + program,
		program + " upgrade --scaffold",
	}
	return lines, "The merge points go.mod at " + source + ", which you can delete when the whole upgrade is done.", nil
}
