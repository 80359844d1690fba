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

// go test reuses a result if the test program is the same, and so are the variables and the module's files that the tests have read.
// It does not notice what TestMain reads before the tests, files in other modules, or what another program reads. This file sums
// those up, and takes in too much rather than too little.

// setInputs lets the jobs reuse results that had the same inputs. All packages depend on the server, on the environment and on their
// own folder. Those that may look beyond it depend on the whole checkout.
func setInputs(ctx context.Context, root, server string, jobs []*job) error {
	if os.Getenv("USE_EXISTING_CLUSTER") != "" {
		return nil // nothing here says whether that cluster has changed
	}
	machine, err := sumOfMachine(server)
	if err != nil {
		return err
	}
	checkout, err := sumOfCheckout(ctx, root)
	if err != nil {
		return err
	}
	packages := newReach(root)
	for _, j := range jobs {
		files := checkout
		if j.single != "" && !packages.leavesFolder(j.single) {
			files, err = sumOfFolder(filepath.Join(root, j.single))
			if err != nil {
				return err
			}
		}
		j.inputs = fmt.Sprintf("%x", sha256.Sum256([]byte(machine+files)))
	}
	return nil
}

// setting matches the environment variables that change how a test or a program of ours is built or run.
var setting = regexp.MustCompile(`^(WHERRY_|KUBE|TEST_ASSET_|HELM_|GO|CGO_|XDG_(CACHE|CONFIG|DATA)_HOME=|(PATH|HOME|TMPDIR|TZ|CI)=)`)

// sumOfMachine sums up the server, the settings, and the programs in PATH.
func sumOfMachine(server string) (string, error) {
	var sum strings.Builder
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if setting.MatchString(variable) {
			fmt.Fprintf(&sum, "%q\n", variable)
		}
	}
	// The time of a folder changes when a program is installed in it, replaced or removed.
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		if info, err := os.Stat(folder); err == nil {
			fmt.Fprintln(&sum, folder, info.ModTime().UnixNano())
		}
	}
	err := addFile(&sum, server)
	return sum.String(), err
}

// sumOfCheckout sums up all files, and what git says about them.
func sumOfCheckout(ctx context.Context, root string) (string, error) {
	status := exec.CommandContext(ctx, "git", "--no-optional-locks", "-C", root, "status", "--porcelain=v2", "--branch")
	said, _ := status.CombinedOutput() // without git, the tests that need it fail
	files, err := sumOfFolder(root)
	return string(said) + files, err
}

// outputs are the names of folders that builds and tests write to.
var outputs = []string{".git", ".wherry", "bin", "dist"}

// sumOfFolder sums up the files in a folder and below it.
func sumOfFolder(folder string) (string, error) {
	sum := sha256.New()
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			return addFile(sum, filepath.Join(folder, name))
		case slices.Contains(outputs, d.Name()) && !strings.Contains(name, "testdata/"):
			return fs.SkipDir
		}
		return nil
	})
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}

// addFile writes a line that stands for a file. The line has the file's time too: if the file is edited while the tests run, and
// changed back later, their result must not count for it.
func addFile(sum io.Writer, name string) error {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		_, err = fmt.Fprintf(sum, "%q %v\n", name, err) // such as a link to nowhere, with which an editor locks a file
		return err
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(sum, "%q %s %d %x\n", name, info.Mode(), info.ModTime().UnixNano(), sha256.Sum256(content))
	return err
}
