// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest"
	"github.com/wherry-dev/wherry/test/envtest/program"
)

// The file names of the programs of a real control plane.
const (
	apiServerName = "kube-apiserver"
	etcdName      = "etcd"
	kubectlName   = "kubectl"
)

const (
	// envAssets is the variable with the folder of the programs of a real control plane.
	envAssets = "KUBEBUILDER_ASSETS"
	// envAsset is the prefix of the variables with the path of one program, such as TEST_ASSET_KUBE_APISERVER.
	envAsset = "TEST_ASSET_"
	// systemAssets is the traditional folder of these programs. Only kubectl is searched there: an installed etcd and
	// kube-apiserver are not used unless they are configured.
	systemAssets = "/usr/local/kubebuilder/bin"
)

// DefaultBinaryAssetsIndexURL is the default of Environment.DownloadBinaryAssetsIndexURL. Nothing is downloaded from it.
var DefaultBinaryAssetsIndexURL = "https://raw.githubusercontent.com/kubernetes-sigs/controller-tools/HEAD/envtest-releases.yaml"

// place is the path of a program, and the setting that it comes from.
type place struct{ path, by string }

// named returns the configured path of a program, or an empty path.
func named(name, path, folder string) place {
	single := envAsset + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
	switch {
	case path != "":
		return place{lookUp(path), "the field for its path"}
	case os.Getenv(single) != "":
		return place{lookUp(os.Getenv(single)), single}
	case os.Getenv(envAssets) != "":
		return place{filepath.Join(os.Getenv(envAssets), name), envAssets}
	case folder != "":
		return place{filepath.Join(folder, name), "BinaryAssetsDirectory"}
	}
	return place{}
}

// lookUp returns the path of a program in PATH, if name has no folder. Otherwise it returns name.
func lookUp(name string) string {
	if found, err := exec.LookPath(name); err == nil {
		return found
	}
	return name
}

// exists reports whether the file exists.
func (p place) exists() (bool, error) {
	if p.path == "" {
		return false, nil
	}
	info, err := os.Stat(p.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("envtest: %s, named by %s: %w", filepath.Base(p.path), p.by, err)
	case info.IsDir():
		return false, fmt.Errorf("envtest: %s, named by %s, is a folder; name the program itself", p.path, p.by)
	}
	return true, nil
}

// findBinary returns the path of a program of a real control plane if it is configured and exists. Otherwise, and if the program of
// the embedded server is configured, it returns "" and the embedded server is used.
func findBinary(name, path, folder string) (string, error) {
	if os.Getenv(program.Env) != "" {
		return "", nil
	}
	p := named(name, path, folder)
	there, err := p.exists()
	if err != nil || !there {
		return "", err
	}
	return p.path, nil
}

// logChoice logs which server is about to start, and why.
func (s *APIServer) logChoice() {
	const embedded = "Using the embedded API server"
	stock := named(apiServerName, s.Path, s.assets)
	exists, _ := stock.exists() // findBinary reports the error
	switch own := os.Getenv(program.Env); {
	case own != "" && exists: // whoever has configured both may well believe that the other one is tested
		manifest.Warn(embedded+" and not kube-apiserver, because "+program.Env+" is set",
			"path", own, "unused", stock.path, "namedBy", stock.by)
	case own != "":
		logger.Info(embedded+", because "+program.Env+" is set", "path", own)
	case exists:
		logger.Info("Using kube-apiserver", "path", stock.path, "namedBy", stock.by)
	case stock.path != "":
		logger.Info(embedded+", because the configured kube-apiserver does not exist", "missing", stock.path, "namedBy", stock.by)
	default:
		logger.Info(embedded + ", because no other is configured")
	}
}

// checkBinaries returns an error if only one of etcd and kube-apiserver exists.
func (p *ControlPlane) checkBinaries() error {
	if os.Getenv(program.Env) != "" {
		return nil
	}
	server, etcd := named(apiServerName, p.APIServer.Path, p.assets), named(etcdName, p.Etcd.Path, p.assets)
	haveServer, err := server.exists()
	if err != nil {
		return err
	}
	haveEtcd, err := etcd.exists()
	switch {
	case err != nil:
		return err
	case haveServer && haveEtcd:
		return nil
	case haveServer || haveEtcd:
		have, lack := server, etcd
		name := etcdName
		if haveEtcd {
			have, lack, name = etcd, server, apiServerName
		}
		where := "its path is not configured"
		if lack.path != "" {
			where = fmt.Sprintf("there is no %s, which %s names", lack.path, lack.by)
		}
		return fmt.Errorf("envtest: %s, named by %s, runs with %s only, and %s: add it, or name neither and have the embedded API server", have.path, have.by, name, where)
	case server.path == "" && etcd.path != "":
		logger.Info("The configured etcd does not exist", "missing", etcd.path, "namedBy", etcd.by)
	}
	return nil
}

// findKubectl returns the configured kubectl, or any installed one.
func findKubectl(path, folder string) (string, error) {
	p := named(kubectlName, path, folder)
	tried := []string{systemAssets, "PATH"}
	if p.path != "" {
		there, err := p.exists()
		if err != nil || there {
			return p.path, err
		}
		tried = append([]string{p.path}, tried...)
	}
	system := place{filepath.Join(systemAssets, kubectlName), systemAssets}
	if there, err := system.exists(); err == nil && there {
		return system.path, nil
	}
	if found, err := exec.LookPath(kubectlName); err == nil {
		return found, nil
	}
	return "", fmt.Errorf("envtest: there is no kubectl (tried %s): install one, or name it with ControlPlane.KubectlPath or %sKUBECTL", strings.Join(tried, ", "), envAsset)
}

// SetupEnvtestDefaultBinaryAssetsDirectory returns the default folder of the downloads of setup-envtest:
//
//   - on Windows: %LocalAppData%\kubebuilder-envtest\k8s
//   - on macOS: ~/Library/Application Support/io.kubebuilder.envtest/k8s
//   - on other systems: $XDG_DATA_HOME/kubebuilder-envtest/k8s or ~/.local/share/kubebuilder-envtest/k8s
//
// It returns an error if the required environment variable is not set.
func SetupEnvtestDefaultBinaryAssetsDirectory() (string, error) {
	variable, below := "HOME", filepath.Join(".local", "share", "kubebuilder-envtest")
	switch {
	case runtime.GOOS == "windows":
		variable, below = "LocalAppData", "kubebuilder-envtest"
	case runtime.GOOS == "darwin":
		below = filepath.Join("Library", "Application Support", "io.kubebuilder.envtest")
	case os.Getenv("XDG_DATA_HOME") != "":
		variable, below = "XDG_DATA_HOME", "kubebuilder-envtest"
	}
	base := os.Getenv(variable)
	if base == "" {
		return "", fmt.Errorf("envtest: cannot determine the directory for test binaries: the environment variable %s is not set", variable)
	}
	return filepath.Join(base, below, "k8s"), nil
}
