// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kubetools

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	return errors.Join(append(errs, provide("helm"))...)
}

// Kubectl adds a missing kubectl to PATH, as provide does.
func Kubectl() error { return provide("kubectl") }

// Gitea adds a missing gitea to PATH, as provide does.
func Gitea() error { return provide("gitea") }

// provide adds a missing program to PATH, as Path does. Without micromamba it does nothing.
func provide(program string) error {
	if !isInstalled("micromamba") {
		return nil
	}
	path, err := Path(context.Background(), program)
	if err != nil {
		return err
	}
	return os.Setenv("PATH", path)
}

// Path returns a value for PATH that has the programs, after installing the missing ones.
func Path(ctx context.Context, programs ...string) (string, error) {
	path := os.Getenv("PATH")
	for _, program := range programs {
		if isInstalled(program) {
			continue
		}
		dir, err := Install(ctx, program, map[string]string{program: condaPackage(program)})
		if err != nil {
			return "", fmt.Errorf("put %s into PATH: %w", program, err)
		}
		path += string(os.PathListSeparator) + dir
	}
	return path, nil
}

// condaPackage returns the package of conda-forge that has a program.
func condaPackage(program string) string {
	switch program {
	case "helm":
		return "kubernetes-helm"
	case "kubectl":
		return "kubernetes-client"
	case "gitea":
		return "gitea=1.25.5"
	}
	return program
}

// Install returns a directory in the user's cache that has some programs. packages maps each of
// them to its package in conda-forge, from which micromamba installs them unless all are there.
// Calls with the same name share the directory, and must not run at the same time.
func Install(ctx context.Context, name string, packages map[string]string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	prefix := filepath.Join(cache, "wherry-tools", name)
	dir := filepath.Join(prefix, "bin")
	isMissing := func(program string) bool { return !isInstalled(filepath.Join(dir, program)) }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(packages)), isMissing) {
		return dir, nil
	}

	wanted := slices.Sorted(maps.Values(packages))
	fmt.Fprintf(os.Stderr, "Installing %s from conda-forge into %s\n", strings.Join(wanted, ", "), prefix)
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	args := []string{"create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge"}
	if out, err := exec.CommandContext(ctx, "micromamba", append(args, wanted...)...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("install %s from conda-forge with micromamba: %w\n%s", name, err, out)
	}
	return dir, nil
}

func isInstalled(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}
