// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// This file makes it safe to reuse cached test results outside the root module.
//
// go test reuses a result as long as the test binary is unchanged, along with whatever the tests
// read from the environment and from files in their module. However, it doesn't track what TestMain
// reads before the tests, what child processes read, or files in other modules. We therefore
// compute a fingerprint of those inputs, and withInputs adds it to the cache key. The fingerprint
// errs on the side of including too much, which only costs an extra run.

// setInputs assigns the jobs a fingerprint of the API server binary, the environment and the whole
// checkout, because any test may read or build any part of it.
func setInputs(ctx context.Context, root, server string, jobs []*job) error {
	if os.Getenv("USE_EXISTING_CLUSTER") != "" {
		return nil // an external cluster has no fingerprint, so no result is reused
	}

	machine, err := fingerprintMachine(server)
	if err != nil {
		return err
	}
	checkout, err := fingerprintCheckout(ctx, root)
	if err != nil {
		return err
	}

	inputs := fmt.Sprintf("%x", sha256.Sum256([]byte(machine+checkout)))
	for _, j := range jobs {
		j.inputs = inputs
	}
	return nil
}

// relevantVariable matches the environment variables that affect how our tests and programs are
// built or run.
var relevantVariable = regexp.MustCompile(
	`^(WHERRY_|KUBE|TEST_ASSET_|HELM_|GO|CGO_|XDG_(CACHE|CONFIG|DATA)_HOME=|(PATH|HOME|TMPDIR|TZ|CI)=)`)

// fingerprintMachine returns a fingerprint of the relevant environment variables, the programs in
// PATH and the API server binary.
func fingerprintMachine(server string) (string, error) {
	var sum strings.Builder
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if relevantVariable.MatchString(variable) {
			fmt.Fprintf(&sum, "%q\n", variable)
		}
	}

	// A directory's modification time changes when a program in it is added, replaced or removed.
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		if info, err := os.Stat(folder); err == nil {
			fmt.Fprintln(&sum, folder, info.ModTime().UnixNano())
		}
	}

	err := writeFileFingerprint(&sum, server)
	return sum.String(), err
}

// fingerprintCheckout returns a fingerprint of the checkout's files, commit and git status.
func fingerprintCheckout(ctx context.Context, root string) (string, error) {
	status := exec.CommandContext(ctx, "git", "--no-optional-locks", "-C", root, "status", "--porcelain=v2", "--branch")
	gitStatus, _ := status.CombinedOutput() // without git, the tests that need it fail
	files, err := fingerprintFolder(root)
	return string(gitStatus) + files, err
}

// outputDirs names the directories that builds and tests write to.
var outputDirs = []string{".git", ".wherry", "bin", "dist"}

// fingerprintFolder hashes the files in a directory tree, except build output.
func fingerprintFolder(folder string) (string, error) {
	sum := sha256.New()
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !entry.IsDir():
			return writeFileFingerprint(sum, filepath.Join(folder, name))
		case slices.Contains(outputDirs, entry.Name()) && !strings.Contains(name, "testdata/"):
			return fs.SkipDir
		}
		return nil
	})
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}

// writeFileFingerprint writes a line with a file's name, mode, modification time and hash.
//
// The time matters if a file is edited during a test run and later reverted. The run may have
// tested the edited content, so its result must not be reused, even though the hash matches again.
func writeFileFingerprint(sum io.Writer, name string) error {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		// For example, an editor's lock file can be a dangling link.
		_, err = fmt.Fprintf(sum, "%q %v\n", name, err)
		return err
	}

	content, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(sum, "%q %s %d %x\n", name, info.Mode(), info.ModTime().UnixNano(), sha256.Sum256(content))
	return err
}
