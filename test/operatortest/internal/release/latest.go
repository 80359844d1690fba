// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
)

// ErrNoTag means that the project has not been released yet.
var ErrNoTag = errors.New("neither this commit nor an earlier one has a tag such as v1.0.0")

// LatestTag returns the highest version among the tags of HEAD and its ancestors. For a project in
// the subdirectory DIR, tags such as DIR/v1.2.3 come first. Any error other than ErrNoTag means that
// git cannot tell.
func LatestTag(ctx context.Context, projectDir string) (string, error) {
	state, err := git(ctx, projectDir, "", "rev-parse", "--is-shallow-repository", "--show-prefix")
	if err != nil {
		return "", fmt.Errorf("the project's git repository cannot be read: %w", err)
	}
	isShallow, prefix, _ := strings.Cut(strings.TrimSuffix(state, "\n"), "\n")

	tag, err := highestTag(ctx, projectDir, prefix)
	switch {
	case err != nil:
		return "", err
	case tag == "" && isShallow == "true":
		return "", errors.New("this clone is shallow, so it may lack the project's tags. Run git fetch --tags --unshallow. " +
			"On GitHub, give actions/checkout the option fetch-depth: 0")
	case tag == "":
		return "", ErrNoTag
	}

	// The repository may have had releases before it had the project.
	goMod, err := git(ctx, projectDir, "", "ls-tree", "refs/tags/"+tag, "go.mod")
	if err == nil && goMod == "" {
		return "", ErrNoTag
	}
	return tag, err
}

// highestTag returns "" if no version is tagged. prefix is the project's directory in the repository.
func highestTag(ctx context.Context, projectDir, prefix string) (found string, err error) {
	// Check this first, because a repository without commits has no HEAD to compare with.
	if all, err := git(ctx, projectDir, "", "tag", "--list"); err != nil || all == "" {
		return "", err
	}
	merged, err := git(ctx, projectDir, "", "tag", "--list", "--no-column", "--merged=HEAD")
	if err != nil {
		return "", err
	}

	for _, prefix := range []string{prefix, ""} {
		var highest *version.Version
		for tag := range strings.FieldsSeq(merged) {
			name, hasPrefix := strings.CutPrefix(tag, prefix)
			parsed, err := version.ParseSemantic(name)
			if !hasPrefix || err != nil {
				continue
			}
			if highest == nil || parsed.GreaterThan(highest) {
				highest, found = parsed, tag
			}
		}
		if found != "" {
			break
		}
	}
	return found, nil
}
