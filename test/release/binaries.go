// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// recordFile tells envtest which API server binaries it may download.
const recordFile = "test/envtest/program/release.json"

// record is the content of recordFile. Its fields are documented on the release type in the package
// that holds that file.
type record struct {
	Address   string            `json:"address"`
	Tag       string            `json:"tag"`
	Source    string            `json:"source"`
	Checksums map[string]string `json:"checksums"`
}

// uploadDir returns the directory that holds the files to publish.
func (r release) uploadDir() string { return filepath.Join(r.repo, "bin", "prebuilt", r.version) }

// buildBinaries builds the clone's API server into uploadDir, and commits the record to the clone.
func (r release) buildBinaries(ctx context.Context, clone string) error {
	args := []string{"run", "./envtest/build", "-prebuilt", filepath.Join(clone, "bin")}
	cmd := exec.CommandContext(ctx, "go", append(args, r.platforms...)...)
	cmd.Dir, cmd.Stderr = filepath.Join(clone, "test"), r.out
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	out, err := cmd.Output()
	if err != nil {
		return err
	}
	buildDir := strings.TrimSpace(string(out))

	// An earlier attempt may have left binaries for other platforms behind.
	if err := os.RemoveAll(r.uploadDir()); err != nil {
		return err
	}
	if err := os.CopyFS(r.uploadDir(), os.DirFS(buildDir)); err != nil {
		return err
	}

	if err := r.writeRecord(filepath.Join(clone, recordFile), buildDir); err != nil {
		return err
	}
	_, err = git(ctx, clone, "commit", "--quiet", "--allow-empty",
		"--message", "Record the binaries of "+r.version, recordFile)
	return err
}

// writeRecord writes a record of the binaries in buildDir to file. buildDir is named after the hash
// of the server's source.
func (r release) writeRecord(file, buildDir string) error {
	checksumList, err := os.ReadFile(filepath.Join(buildDir, "checksums.txt"))
	if err != nil {
		return err
	}

	sums := map[string]string{}
	for line := range strings.Lines(string(checksumList)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		sums[name] = sum
	}

	text, err := json.MarshalIndent(record{
		Address:   r.address(),
		Tag:       r.version,
		Source:    filepath.Base(buildDir),
		Checksums: sums,
	}, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, fmt.Appendf(nil, "%s\n", text), 0o644)
}
