// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kubetools

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Helm adds a missing helm to PATH, as provide does. It also keeps the tests away from the
// developer's clusters and releases: HELM_KUBEAPISERVER, for example, wins over --kubeconfig.
func Helm() error {
	var errs []error
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "HELM_") {
			errs = append(errs, os.Unsetenv(name))
		}
	}
	return errors.Join(append(errs, provide("helm", "kubernetes-helm"))...)
}

// Kubectl adds a missing kubectl to PATH, as provide does.
func Kubectl() error { return provide("kubectl", "kubernetes-client") }

// Gitea adds a missing gitea to PATH, as provide does.
func Gitea() error { return provide("gitea", "gitea=1.25.5") }

// provide installs a missing program from conda-forge into the user's cache directory, and adds it
// to PATH. Without micromamba it does nothing.
func provide(program, condaPackage string) error {
	if isInstalled(program) || !isInstalled("micromamba") {
		return nil
	}

	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	prefix := filepath.Join(cache, "wherry-tools", program)
	if !isInstalled(filepath.Join(prefix, "bin", program)) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, "micromamba", "create", "--yes", "--quiet", "--prefix", prefix,
			"--override-channels", "--channel", "conda-forge", condaPackage).CombinedOutput()
		if err != nil {
			return fmt.Errorf("put %s into PATH; micromamba could not get it from conda-forge: %w\n%s", program, err, out)
		}
	}

	return os.Setenv("PATH", os.Getenv("PATH")+string(os.PathListSeparator)+filepath.Join(prefix, "bin"))
}

func isInstalled(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}
