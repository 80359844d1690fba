// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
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

// staging lists Kubernetes' staging modules: the k8s.io modules that are published with each
// Kubernetes release, as v0.X.Y for Kubernetes v1.X.Y. They compile together only if all have the
// same minor version, so a migration has to upgrade all of them at once.
var staging = strings.Fields(`api apiextensions-api apiextensions-apiserver apimachinery apiserver cli-runtime client-go cloud-provider
	cluster-bootstrap code-generator component-base component-helpers controller-manager cri-api cri-client cri-streaming
	csi-translation-lib dynamic-resource-allocation endpointslice externaljwt kms ktesting kube-aggregator kube-controller-manager
	kube-proxy kube-scheduler kubectl kubelet metrics mount-utils pod-security-admission sample-apiserver sample-cli-plugin
	sample-controller streaming`)

// stagingOf returns the staging modules that exist at stagingVersion.
func stagingOf(stagingVersion string) []string {
	if semver.Compare(semver.MajorMinor(stagingVersion), "v0.38") >= 0 {
		return staging
	}
	isNewInV38 := func(name string) bool { return name == "apiextensions-api" || name == "ktesting" }
	return slices.DeleteFunc(slices.Clone(staging), isNewInV38)
}

const kubernetesModule = "k8s.io/kubernetes"

// kubernetesOf returns the version of the staging modules that o, a version or checkout of Wherry,
// requires.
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

// stagingVersionFor returns the lowest version that the staging modules of mod may have, which the
// other functions in this file take as their stagingVersion argument.
//
// That is ofWherry, unless the project already uses a later minor version of Kubernetes. The modules
// that Wherry brings along must then follow the project, because a mixture can compile and still
// fail: v0.37 of apiextensions-apiserver and v0.38 of apiextensions-api both register the CRD types.
func stagingVersionFor(mod *modfile.File, ofWherry string) string {
	versions := kubernetesVersions(mod)

	// Only these modules decide, because some others, such as mount-utils, work with any release.
	minor := semver.MajorMinor(ofWherry)
	for _, path := range []string{"k8s.io/api", "k8s.io/apimachinery", clientGo} {
		// client-go's versions from v1 to v12 are older than those that begin with v0.
		if other := semver.MajorMinor(versions[path]); semver.Major(other) == "v0" && semver.Compare(other, minor) > 0 {
			minor = other
		}
	}

	// Take the project's lowest release of that minor version, so that its own modules stay as they are.
	var releases []string
	for path, version := range versions {
		if path == kubernetesModule {
			version = "v0" + strings.TrimPrefix(version, "v1")
		}
		if base, err := module.PseudoVersionBase(version); err == nil {
			version = base // a commit exists in only one module
		}
		if semver.MajorMinor(version) == minor {
			releases = append(releases, version)
		}
	}
	if minor == semver.MajorMinor(ofWherry) || len(releases) == 0 {
		return ofWherry
	}
	return slices.MinFunc(releases, semver.Compare)
}

// matchingVersion returns the version of the module path that belongs to the same Kubernetes
// release as stagingVersion. It returns "" if the module is not released with Kubernetes.
func matchingVersion(path, stagingVersion string) string {
	if path == kubernetesModule {
		return "v1" + strings.TrimPrefix(stagingVersion, "v0")
	}
	if name, ok := strings.CutPrefix(path, "k8s.io/"); ok && slices.Contains(staging, name) {
		return stagingVersion
	}
	return ""
}

// tooOld reports whether m is a Kubernetes module from an older release than stagingVersion. For
// any other module it returns false, because matchingVersion is then "", which semver treats as
// lower than every valid version.
func tooOld(m module.Version, stagingVersion string) bool {
	return semver.Compare(m.Version, matchingVersion(m.Path, stagingVersion)) < 0
}

// neededUpgrades returns the outdated Kubernetes modules that mod requires, each with the version
// to upgrade to.
func neededUpgrades(mod *modfile.File, stagingVersion string) (upgrades []module.Version) {
	for _, r := range mod.Require {
		if tooOld(r.Mod, stagingVersion) {
			upgrades = append(upgrades, module.Version{Path: r.Mod.Path, Version: matchingVersion(r.Mod.Path, stagingVersion)})
		}
	}
	return upgrades
}

// raiseKubernetes upgrades the Kubernetes modules in mod that are older than stagingVersion, in
// both require and replace directives. It fails if mod excludes a version that it has to require.
func raiseKubernetes(mod *modfile.File, stagingVersion string) error {
	var errs []error
	for _, m := range neededUpgrades(mod, stagingVersion) {
		if slices.ContainsFunc(mod.Exclude, func(e *modfile.Exclude) bool { return e.Mod == m }) {
			return fmt.Errorf("go.mod excludes %s, which Wherry needs: remove that line", m)
		}
		errs = append(errs, mod.AddRequire(m.Path, m.Version))
	}

	isReplaced := map[string]bool{}
	for _, r := range slices.Clone(mod.Replace) {
		isReplaced[r.Old.Path] = true
		if tooOld(r.New, stagingVersion) {
			errs = append(errs, mod.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, matchingVersion(r.New.Path, stagingVersion)))
		}
	}

	// k8s.io/kubernetes requires each staging module at v0.0.0, which does not exist, so a project
	// that depends on it must replace them all. Add the missing replacements, because the new
	// release may have more staging modules than the old one.
	for _, name := range stagingOf(stagingVersion) {
		if path := "k8s.io/" + name; !isReplaced[path] && origin.Required(mod, kubernetesModule) != "" {
			errs = append(errs, mod.AddReplace(path, "v0.0.0", path, stagingVersion))
		}
	}
	return errors.Join(errs...)
}

// kubernetesVersions maps the path of each Kubernetes module that mod requires to its effective
// version, after replacements. It omits modules that are replaced by a fork or a directory.
func kubernetesVersions(mod *modfile.File) map[string]string {
	lines := directives(mod)
	versions := map[string]string{}
	for _, r := range mod.Require {
		// A replacement of one version takes precedence over a replacement of all versions.
		replacement := cmp.Or(lines["replace "+r.Mod.String()].Value, lines["replace "+r.Mod.Path].Value)
		used := r.Mod
		if replacement != "" {
			used = splitModule(replacement)
		}

		isKubernetes := matchingVersion(r.Mod.Path, r.Mod.Version) != ""
		if isKubernetes && used.Path == r.Mod.Path {
			versions[used.Path] = used.Version
		}
	}
	return versions
}

// replacementFindings returns a to-do item for each replace directive that substitutes a fork or an
// old version for a Kubernetes module. file names the go.mod or go.work that contains the
// directives.
func replacementFindings(file string, replacements []*modfile.Replace, stagingVersion string) (found []string) {
	for _, r := range replacements {
		if want := matchingVersion(r.Old.Path, stagingVersion); want != "" && (r.New.Path != r.Old.Path || tooOld(r.New, stagingVersion)) {
			found = append(found, fmt.Sprintf("%s:%d: %s is replaced by %s: the replacement must be API-compatible with %s",
				file, r.Syntax.Start.Line, r.Old.Path, r.New, want))
		}
	}
	return found
}
