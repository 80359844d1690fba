// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock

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
	// streamingListsMinor is the first minor version of Kubernetes on which the tests expect streaming
	// lists and reads from the watch cache.
	streamingListsMinor = 34
	// etcdPackage is etcd's own main package. Its version is the one that test/apiserver requires.
	etcdPackage = "go.etcd.io/etcd/server/v3"
	// buildTimeout is the time limit for compiling etcd.
	buildTimeout = 20 * time.Minute
)

// minStreamingEtcd is the version from which kube-apiserver can ask every etcd for watch progress.
// With most older ones, it silently disables both streaming lists and consistent reads from its
// watch cache. The exception is etcd 3.4 from 3.4.31 on, which the tests treat as too old anyway.
var minStreamingEtcd = version.MajorMinor(3, 5).WithPatch(13)

// testedEtcd is the oldest etcd that current clusters run. The tests need to cover it because it
// behaves differently: a list that follows a write has to wait for a progress notification from
// etcd. Neither etcd 3.4 nor the embedded server has that delay.
var testedEtcd = version.MajorMinor(3, 6)

var etcdVersionLine = regexp.MustCompile(`(?m)^etcd Version: (\S+)`)

// etcdFor returns the path of the etcd to use with Kubernetes 1.minor, which is normally the one in
// folder. If the tests expect streaming lists and that etcd is too old for them, as conda-forge's
// etcd 3.4 is, etcdFor builds a newer one in workDir.
func etcdFor(ctx context.Context, minor int, folder, workDir string) (string, error) {
	installed := filepath.Join(folder, "etcd")
	if minor < streamingListsMinor {
		return installed, nil
	}
	found, err := etcdVersion(ctx, installed)
	if err != nil || found.AtLeast(minStreamingEtcd) {
		return installed, err
	}

	fmt.Printf("etcd %s is too old for streaming lists: building the version that test/apiserver requires\n", found)
	return buildEtcd(ctx, workDir)
}

// buildEtcd compiles etcd in the module test/apiserver, and returns the path of the binary.
func buildEtcd(ctx context.Context, workDir string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()

	built := filepath.Join(workDir, "etcd")
	cmd := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-o", built, etcdPackage)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "apiserver", os.Stdout, os.Stderr
	cmd.Env = compiler.WithFewerCollections(cmd.Environ()) // less garbage collection in the compiler
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("build %s: %w: set %s to a directory with etcd %s or newer",
			etcdPackage, err, EnvFolders, minStreamingEtcd)
	}
	return built, nil
}

// requireTestedEtcd returns an error unless one of the servers runs on testedEtcd or a later
// version.
func requireTestedEtcd(ctx context.Context, servers []Server) error {
	for _, s := range servers {
		found, err := etcdVersion(ctx, s.etcd)
		if err != nil {
			return err
		}
		if found.AtLeast(testedEtcd) {
			fmt.Printf("Kubernetes 1.%d runs on etcd %s\n", s.Minor, found)
			return nil
		}
	}
	return fmt.Errorf("no tested version of Kubernetes runs on etcd %s or later: see etcdFor in test/internal/stock/etcd.go",
		testedEtcd)
}

// etcdVersion returns the version of an etcd binary.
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
