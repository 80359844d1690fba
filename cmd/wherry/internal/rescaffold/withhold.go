// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"maps"
	"regexp"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

const mainFile = project.Program + "/main.go"

// withholdChanges returns the changes from base to fresh that the project should receive. It does
// not modify its arguments.
func withholdChanges(base, fresh scaffold.Base) *changeSet {
	base, fresh = maps.Clone(base), maps.Clone(fresh)
	withholdOwnLines(base, fresh)
	return &changeSet{base: base, fresh: fresh}
}

// ownLines match the lines of cmd/main.go that an upgrade must leave to the user, because their
// reconcilers depend on them.
var ownLines = []*regexp.Regexp{
	// The fields of the reconciler:
	//
	//	(&controller.BackupReconciler{Client: mgr.GetClient()}
	regexp.MustCompile(`\(&controller\.\w+Reconciler\{[^}]*\}`),

	// The permission for events, with the comment above it:
	//
	//	// What every operator needs ...
	//	// +kubebuilder:rbac:groups="",resources=events,...
	regexp.MustCompile(`(?m)^// What every operator needs.*\n// \+kubebuilder:rbac:.*resources=events.*$`),

	// The client's cache options, with the comments above them. They determine which writes are sent
	// and which kinds are cached, and a field index stops working if its kind is no longer cached.
	//
	//	options.Client.Cache = &client.CacheOptions{...}
	regexp.MustCompile(`(?m)^(\t//.*\n)*\toptions\.Client\.Cache = .*$`),
}

// withholdOwnLines keeps the merge from touching the lines that ownLines match. It copies the new
// lines into base, so that the merge sees no difference and the project keeps its own version.
func withholdOwnLines(base, fresh scaffold.Base) {
	for _, pattern := range ownLines {
		if text := pattern.Find(fresh[mainFile]); text != nil {
			base[mainFile] = pattern.ReplaceAllLiteral(base[mainFile], text)
		}
	}
}
