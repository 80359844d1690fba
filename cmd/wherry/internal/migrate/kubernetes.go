// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// staging are the modules below k8s.io that are released together, and compile only with each other's minor version.
var staging = strings.Fields(`api apiextensions-apiserver apimachinery apiserver cli-runtime client-go cloud-provider cluster-bootstrap
	code-generator component-base component-helpers controller-manager cri-api cri-client cri-streaming csi-translation-lib
	dynamic-resource-allocation endpointslice externaljwt kms kube-aggregator kube-controller-manager kube-proxy kube-scheduler kubectl
	kubelet metrics mount-utils pod-security-admission sample-apiserver sample-cli-plugin sample-controller streaming`)

const kubernetesItself = "k8s.io/kubernetes"

// kubernetesOf returns the version of the staging modules that a Wherry requires.
func kubernetesOf(ctx context.Context, o origin.Origin) (string, error) {
	dir, err := o.Dir(ctx, "compat")
	if err != nil {
		return "", err
	}
	mod, err := readMod(filepath.Join(dir, "go.mod"))
	if err != nil {
		return "", err
	}
	return origin.Required(mod, "k8s.io/client-go"), nil
}

// wanted returns the version of a module that goes with this one of the staging modules, or "" if any does.
func wanted(path, kubernetes string) string {
	if path == kubernetesItself {
		return "v1" + strings.TrimPrefix(kubernetes, "v0")
	}
	if name, ok := strings.CutPrefix(path, "k8s.io/"); ok && slices.Contains(staging, name) {
		return kubernetes
	}
	return ""
}

func tooOld(m module.Version, kubernetes string) bool {
	return semver.Compare(m.Version, wanted(m.Path, kubernetes)) < 0
}

// behind returns the requirements of mod that are too old, each with the version that it needs.
func behind(mod *modfile.File, kubernetes string) (needed []module.Version) {
	for _, r := range mod.Require {
		if tooOld(r.Mod, kubernetes) {
			needed = append(needed, module.Version{Path: r.Mod.Path, Version: wanted(r.Mod.Path, kubernetes)})
		}
	}
	return needed
}

// raise brings the modules of Kubernetes to a version, also those that replace lines hold at another.
func raise(mod *modfile.File, kubernetes string) error {
	var errs []error
	for _, m := range behind(mod, kubernetes) {
		if slices.ContainsFunc(mod.Exclude, func(e *modfile.Exclude) bool { return e.Mod == m }) {
			return fmt.Errorf("go.mod excludes %s, which Wherry needs: remove that line", m)
		}
		errs = append(errs, mod.AddRequire(m.Path, m.Version))
	}
	replaced := map[string]bool{}
	for _, r := range slices.Clone(mod.Replace) {
		replaced[r.Old.Path] = true
		if tooOld(r.New, kubernetes) {
			errs = append(errs, mod.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, wanted(r.New.Path, kubernetes)))
		}
	}
	// Kubernetes itself requires each staging module at v0.0.0, which does not exist, and a newer one may have more of them.
	for _, name := range staging {
		if path := "k8s.io/" + name; !replaced[path] && origin.Required(mod, kubernetesItself) != "" {
			errs = append(errs, mod.AddReplace(path, "v0.0.0", path, kubernetes))
		}
	}
	return errors.Join(errs...)
}

// heldBack returns a finding for each line of a file that replaces a module of Kubernetes by a fork or an old version.
func heldBack(file string, replacements []*modfile.Replace, kubernetes string) (found []string) {
	for _, r := range replacements {
		if want := wanted(r.Old.Path, kubernetes); want != "" && (r.New.Path != r.Old.Path || tooOld(r.New, kubernetes)) {
			found = append(found, fmt.Sprintf("%s:%d: %s is replaced by %s: it must have the API of %s", file, r.Syntax.Start.Line, r.Old.Path, r.New, want))
		}
	}
	return found
}
