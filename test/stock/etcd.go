// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/wherry-dev/wherry/test/internal/compiler"
)

const (
	// streamsLists is the minor version of Kubernetes from which on the tests expect streamed lists and reads from the watch cache.
	streamsLists = 34
	// etcdPackage is etcd's own main package. Its version is the one that test/apiserver requires.
	etcdPackage = "go.etcd.io/etcd/server/v3"
	// buildLimit is the time limit for compiling etcd.
	buildLimit = 20 * time.Minute
)

// currentEtcd is the version from which on kube-apiserver can ask etcd for the progress of a watch. Without that, it silently does
// without streamed lists and reads from its watch cache.
var currentEtcd = version.MajorMinor(3, 5).WithPatch(13)

// testedEtcd is the version that current clusters have at least. There, a list after a write waits for etcd's progress, which neither
// etcd 3.4 nor the embedded server shows.
var testedEtcd = version.MajorMinor(3, 6)

var etcdVersionLine = regexp.MustCompile(`(?m)^etcd Version: (\S+)`)

// etcdFor returns the etcd for a version of Kubernetes: that in its folder, or one that it builds into work if that is too old.
// conda-forge has only etcd 3.4.
func etcdFor(ctx context.Context, minor int, folder, work string) (string, error) {
	given := filepath.Join(folder, "etcd")
	if minor < streamsLists {
		return given, nil
	}
	found, err := etcdVersion(ctx, given)
	if err != nil || found.AtLeast(currentEtcd) {
		return given, err
	}
	fmt.Printf("etcd %s is too old for streaming lists: building the version that test/apiserver requires\n", found)
	ctx, cancel := context.WithTimeout(ctx, buildLimit)
	defer cancel()
	built := filepath.Join(work, "etcd")
	cmd := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-o", built, etcdPackage)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "apiserver", os.Stdout, os.Stderr
	cmd.Env = compiler.WithFewerCollections(cmd.Environ())
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("build %s: %w: set %s to a directory with etcd %s or newer", etcdPackage, err, envFolders, currentEtcd)
	}
	return built, nil
}

// requireTestedEtcd returns an error unless one of the releases runs on testedEtcd or a later version.
func requireTestedEtcd(ctx context.Context, releases []release) error {
	for _, r := range releases {
		found, err := etcdVersion(ctx, r.etcd)
		if err != nil {
			return err
		}
		if found.AtLeast(testedEtcd) {
			fmt.Printf("Kubernetes 1.%d runs on etcd %s\n", r.minor, found)
			return nil
		}
	}
	return fmt.Errorf("no tested version of Kubernetes runs on etcd %s or later: see etcdFor in test/stock/etcd.go", testedEtcd)
}

// etcdVersion asks a program for its version.
func etcdVersion(ctx context.Context, program string) (*version.Version, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "--version")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cmd, err)
	}
	line := etcdVersionLine.FindSubmatch(out)
	if line == nil {
		return nil, fmt.Errorf("%s printed %q, which is not an etcd version", cmd, out)
	}
	return version.ParseGeneric(string(line[1]))
}
