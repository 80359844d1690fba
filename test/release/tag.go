// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// release is what make release was asked for.
type release struct {
	repo, version string
	// platforms are those to build the API server for. Without any, recordFile stays as it is.
	platforms []string
	// url will serve the binaries, at url/version. Empty means the releases of the repository.
	url string
	out io.Writer
}

func (r release) address() string {
	return strings.TrimRight(cmp.Or(r.url, "https://"+root+"/releases/download"), "/")
}

// tag builds the binaries, and commits their record on the current branch. A child of that commit,
// which is on no branch, gets a tag for each module. The branch and the tags change only after
// everything else has succeeded.
func (r release) tag(ctx context.Context) error {
	if err := errors.Join(releasable(ctx, r.repo, r.version), checkAddress(r.address())); err != nil {
		return err
	}
	warning := originWarning(ctx, r.repo, root) + r.addressWarning(root)
	fmt.Fprint(r.out, warning)

	work, err := os.MkdirTemp("", "wherry-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	commit, err := r.prepare(ctx, work)
	if err != nil {
		return fmt.Errorf("%w; nothing was tagged", err)
	}

	if _, err := git(ctx, r.repo, "merge", "--quiet", "--ff-only", commit+"^"); err != nil {
		return fmt.Errorf("%w\nnothing was tagged: try again, and leave the branch alone during the build", err)
	}
	if err := setTags(ctx, r.repo, r.version, commit); err != nil {
		return err
	}

	r.printNextSteps(ctx, commit)
	fmt.Fprint(r.out, warning) // the build has scrolled it away
	return nil
}

// prepare returns the commit to tag. It works in a clone inside the directory work, so that neither
// ignored files nor edits during the build reach the release.
func (r release) prepare(ctx context.Context, work string) (string, error) {
	clone := filepath.Join(work, "clone")
	if _, err := git(ctx, work, "clone", "--quiet", "--shared", r.repo, clone); err != nil {
		return "", err
	}
	if len(r.platforms) > 0 {
		if err := r.buildBinaries(ctx, clone); err != nil {
			return "", fmt.Errorf("build the binaries: %w", err)
		}
	}
	s, err := newStage(ctx, clone, work, r.version)
	if err != nil {
		return "", err
	}

	parent, err := fetchHead(ctx, r.repo, clone)
	if err != nil {
		return "", err
	}
	staged, err := fetchHead(ctx, r.repo, s.dir)
	if err != nil {
		return "", err
	}
	return git(ctx, r.repo, "commit-tree", staged+"^{tree}", "-p", parent,
		"-m", "Release "+r.version+"\n\nThe modules require each other at their released versions.")
}

// fetchHead copies the current commit of another repository into repo, and returns it.
func fetchHead(ctx context.Context, repo, other string) (string, error) {
	if _, err := git(ctx, repo, "fetch", "--quiet", "--no-tags", other, "HEAD"); err != nil {
		return "", err
	}
	return git(ctx, other, "rev-parse", "HEAD")
}

func (r release) printNextSteps(ctx context.Context, commit string) {
	branch, err := git(ctx, r.repo, "symbolic-ref", "--short", "HEAD")
	if err != nil { // no branch is checked out
		branch = "HEAD:refs/heads/main"
	}
	fmt.Fprintf(r.out, "tagged %s; publish it with\n\n\tgit push --atomic origin %s %s\n\n",
		commit, branch, strings.Join(tags(r.version), " "))

	if len(r.platforms) == 0 {
		fmt.Fprintln(r.out, "no platform was named, so this release has no binaries")
		return
	}
	fmt.Fprintf(r.out, "then upload the files in %s, so that they are served from %s/%s/\n", r.uploadDir(), r.address(), r.version)
}

// setTags creates all tags in one transaction.
func setTags(ctx context.Context, repo, version, commit string) error {
	var lines strings.Builder
	for _, t := range tags(version) {
		fmt.Fprintf(&lines, "create refs/tags/%s %s\n", t, commit)
	}
	_, err := gitInput(ctx, repo, lines.String(), "update-ref", "--stdin")
	return err
}

func tags(version string) []string {
	all := make([]string, len(modules))
	for i, m := range modules {
		all[i] = m.tag(version)
	}
	return all
}

// releasable returns an error if repo cannot be released at version.
func releasable(ctx context.Context, repo, version string) error {
	if err := checkVersion(version); err != nil {
		return err
	}
	dirty, err := git(ctx, repo, "status", "--porcelain")
	if err != nil {
		return err
	}
	if dirty != "" {
		return fmt.Errorf("the working tree has changes that are not committed: commit them first:\n%s", dirty)
	}
	for _, t := range tags(version) {
		if _, err := git(ctx, repo, "rev-parse", "--quiet", "--verify", "refs/tags/"+t); err == nil {
			return fmt.Errorf("tag %s already exists: use the next version, because a released one must not change", t)
		}
	}
	log, err := os.ReadFile(filepath.Join(repo, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	return checkChangelog(string(log), version)
}
