// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"fmt"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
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
// release that is too old for this command.
//
// A module without a readable record of its scaffold passes, because only a merge needs that
// record, and [Plan] reports what is wrong with it.
func CheckRelease(dir string) error {
	p, err := project.Open(dir)
	if err != nil {
		return nil
	}
	record, err := scaffold.ReadRecord(p.Files)
	// A record in plain text names no release, and semver sorts that before all others.
	if err != nil || semver.Compare("v"+record.Release, "v"+oldestRelease) >= 0 {
		return nil
	}

	return fmt.Errorf("nothing was changed: the project's scaffold is older than Wherry %s, "+
		"so first merge it with the wherry command of commit %s, as docs/upgrading.md in Wherry's repository explains",
		oldestRelease, oldestCommit)
}
