// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/wherry-dev/wherry/internal/kubetools"
	"github.com/wherry-dev/wherry/test/envtest/program"
)

const (
	// EnvFolders names the environment variable that lists directories with kube-apiserver and etcd.
	EnvFolders = "WHERRY_STOCK"

	installAdvice = "set " + EnvFolders + " to a directory with kube-apiserver and etcd, " +
		"such as the one that `setup-envtest use -p path 1.34` prints; " +
		"or leave it unset and install micromamba, which gets them from conda-forge"
)

// testedVersions are the versions of Kubernetes that are installed if no folder is named,
// oldest first. conda-forge has none after 1.34.
var testedVersions = []string{"1.29", "1.34"}

// launcher is the script through which envtest starts kube-apiserver. An unmodified server really
// connects to ClusterIPs, so the script puts the Service range and the advertised address on
// loopback, where no other host can be reached.
const launcher = `#!/bin/sh
export GOGC=300 # a start takes less CPU time
exec "$KUBEBUILDER_ASSETS/kube-apiserver" "$@" --advertise-address=127.0.0.1 --endpoint-reconciler-type=none \
	--service-cluster-ip-range=127.1.0.0/24
`

// A Server is one version of Kubernetes to test against: a kube-apiserver binary and its etcd.
type Server struct {
	Folder   string // the directory with the binaries
	Minor    int    // 29 for Kubernetes 1.29
	launcher string // the path of the script
	etcd     string // the path of the program
}

// Environment returns the variables that make the tests start this server, instead of using the
// embedded server or an existing cluster.
func (s Server) Environment() []string {
	return []string{
		program.Env + "=", "USE_EXISTING_CLUSTER=", "TEST_ASSET_ETCD=" + s.etcd,
		"KUBEBUILDER_ASSETS=" + s.Folder, "TEST_ASSET_KUBE_APISERVER=" + s.launcher,
		// Make an old etcd send progress notifications every second. kube-apiserver can't request them
		// from it, and fails a watch without a resourceVersion unless one arrives within 3 s. Current
		// etcd versions ignore this variable.
		"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=1s",
		// For harness.Need, and for the tests of wherry migrate-storage, which don't use envtest.
		fmt.Sprint("WHERRY_STOCK_MINOR=", s.Minor), EnvFolders + "=" + s.Folder,
		// For the kubectl of the server's version.
		"PATH=" + s.Folder + string(os.PathListSeparator) + os.Getenv("PATH"),
	}
}

// Find returns the servers to test, oldest first. With oldestOnly, it installs only the oldest
// tested version. It writes the launcher script into workDir, and builds a newer etcd there if a
// server needs one.
func Find(ctx context.Context, workDir string, oldestOnly bool) ([]Server, error) {
	folders := filepath.SplitList(os.Getenv(EnvFolders))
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
			if oldestOnly {
				break
			}
		}
	}

	script := filepath.Join(workDir, "kube-apiserver")
	var servers []Server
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
		servers = append(servers, Server{Folder: folder, Minor: minor, launcher: script, etcd: etcd})
	}

	slices.SortStableFunc(servers, func(a, b Server) int { return a.Minor - b.Minor })

	if useDefaults && !oldestOnly {
		err := requireTestedEtcd(ctx, servers)
		if err != nil {
			return nil, err
		}
	}
	return servers, os.WriteFile(script, []byte(launcher), 0o700)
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
