// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/wherry-dev/wherry/internal/kubetools"
	"github.com/wherry-dev/wherry/test/envtest/program"
)

const (
	// envFolders names the environment variable that lists directories with kube-apiserver and etcd.
	envFolders = "WHERRY_STOCK"

	installAdvice = "set " + envFolders + " to a directory with kube-apiserver and etcd, " +
		"such as the one that `setup-envtest use -p path 1.34` prints; " +
		"or leave it unset and install micromamba, which gets them from conda-forge"
)

// testedVersions are the versions of Kubernetes that are installed if no folder is named.
var testedVersions = []string{"1.29", "1.34"}

// launcher is the script through which envtest starts kube-apiserver. An unmodified server really
// connects to ClusterIPs, so the script puts the Service range and the advertised address on
// loopback, where no other host can be reached.
const launcher = `#!/bin/sh
export GOGC=300 # a start takes less CPU time
exec "$KUBEBUILDER_ASSETS/kube-apiserver" "$@" --advertise-address=127.0.0.1 --endpoint-reconciler-type=none \
	--service-cluster-ip-range=127.1.0.0/24
`

// A release is one version of Kubernetes to test against: a kube-apiserver binary and its etcd.
type release struct {
	folder   string // the directory with the binaries
	minor    int    // 29 for Kubernetes 1.29
	launcher string // the path of the script
	etcd     string // the path of the program
}

// environment returns the variables that make the tests start this release, instead of using the
// embedded server or an existing cluster.
func (r release) environment() []string {
	return []string{
		program.Env + "=", "USE_EXISTING_CLUSTER=", "TEST_ASSET_ETCD=" + r.etcd,
		"KUBEBUILDER_ASSETS=" + r.folder, "TEST_ASSET_KUBE_APISERVER=" + r.launcher,
		// Make an old etcd send progress notifications every second. kube-apiserver can't request them
		// from it, and fails a watch without a resourceVersion unless one arrives within 3 s. Current
		// etcd versions ignore this variable.
		"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=1s",
		fmt.Sprint("WHERRY_STOCK_MINOR=", r.minor),
		envFolders + "=" + r.folder, // for the tests of storageCommand
	}
}

// findReleases returns the releases to test. It writes the launcher script into workDir, and builds
// a newer etcd there if a release needs one.
func findReleases(ctx context.Context, workDir string) ([]release, error) {
	folders := filepath.SplitList(os.Getenv(envFolders))
	useDefaults := len(folders) == 0
	if useDefaults {
		for _, version := range testedVersions {
			folder, err := kubetools.Install(ctx, "kubernetes-"+version, map[string]string{
				"kube-apiserver": "kubernetes-server=" + version, "kubectl": "kubernetes-client=" + version, "etcd": "etcd=3.4",
			})
			if err != nil {
				return nil, fmt.Errorf("%w: %s", err, installAdvice)
			}
			folders = append(folders, folder)
		}
	}

	script := filepath.Join(workDir, "kube-apiserver")
	var releases []release
	for _, folder := range folders {
		if !filepath.IsAbs(folder) {
			folder = filepath.Join("..", folder) // make runs in the root of the repository
		}
		folder, err := filepath.Abs(folder)
		if err != nil {
			return nil, err
		}

		minor, err := minorVersion(ctx, folder)
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, installAdvice)
		}
		fmt.Printf("Kubernetes 1.%d is in %s\n", minor, folder)
		etcd, err := etcdFor(ctx, minor, folder, workDir)
		if err != nil {
			return nil, err
		}
		releases = append(releases, release{folder: folder, minor: minor, launcher: script, etcd: etcd})
	}

	// With -oldest there is only one release, which may use an old etcd.
	if useDefaults && len(releases) > 1 {
		err := requireTestedEtcd(ctx, releases)
		if err != nil {
			return nil, err
		}
	}
	return releases, os.WriteFile(script, []byte(launcher), 0o700)
}

// minorVersion checks that a folder has both programs, and returns the version of its
// kube-apiserver.
func minorVersion(ctx context.Context, folder string) (minor int, err error) {
	if _, err := exec.LookPath(filepath.Join(folder, "etcd")); err != nil {
		return 0, err
	}

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(folder, "kube-apiserver"), "--version")
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("%s: %w", cmd, err)
	}
	if _, err := fmt.Sscanf(string(out), "Kubernetes v1.%d", &minor); err != nil {
		return 0, fmt.Errorf("%s printed %q, which is not a Kubernetes version", cmd, out)
	}
	return minor, nil
}

