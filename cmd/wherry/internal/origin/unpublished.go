// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package origin

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// cloneComment is the comment that is written into go.mod, above the replace directive for an
// unpublished checkout. Do not reword it: later releases must recognize these exact lines to remove
// them.
var cloneComment = []string{
	"// Wherry comes from this directory, whichever version is required, so go get does not change it.",
	"// To move to another Wherry, run wherry upgrade.",
}

// isUnpublished reports whether o is a checkout of a Wherry that has not been released under the
// module path Root, according to the checkout's release.json. A release on a private host does not
// count. Until Wherry is published there, Root is only a placeholder under which anyone could
// publish code, so projects must not download from it.
func (o Origin) isUnpublished() bool {
	if o.Checkout == "" {
		return false
	}

	// If the record cannot be read, it is safer to assume that there is no release.
	var release struct{ Address string }
	text, err := os.ReadFile(filepath.Join(o.Checkout, "test", "envtest", "program", "release.json"))
	if err != nil || json.Unmarshal(text, &release) != nil {
		return true
	}
	return !strings.HasPrefix(release.Address, "https://"+Root+"/")
}

// updateCloneComment writes cloneComment into mod if o is an unpublished checkout, and removes it
// otherwise. mod must already have the replace directives for o.
func (o Origin) updateCloneComment(mod *modfile.File) {
	for _, r := range mod.Replace {
		r.Syntax.Before = WithoutCloneComment(r.Syntax.Before)
	}
	if !o.isUnpublished() {
		return
	}

	line := replacements(mod, Root)[0].Syntax
	for _, text := range cloneComment {
		line.Before = append(line.Before, modfile.Comment{Token: text})
	}
}

// WithoutCloneComment returns a copy of comments without those that [Origin.Force] writes, leaving
// only the user's.
func WithoutCloneComment(comments []modfile.Comment) []modfile.Comment {
	return slices.DeleteFunc(slices.Clone(comments), func(c modfile.Comment) bool {
		return slices.Contains(cloneComment, strings.TrimSpace(c.Token))
	})
}
