// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// addressFlags are the flags that a rehearsal passes to an operator that is not migrated. Each
// has the struct field from which a library such as kong derives it.
var addressFlags = map[string]string{
	"webhook-host":              "WebhookHost",
	"webhook-port":              "WebhookPort",
	"health-probe-bind-address": "HealthProbeBindAddress",
	"metrics-bind-address":      "MetricsBindAddress",
	"metrics-secure":            "MetricsSecure",
}

// takesAddressFlags reports whether ./cmd may be a program that accepts addressFlags. It reads the
// source, because running an unknown program could reach a real cluster.
func takesAddressFlags(ctx context.Context, dir string) bool {
	found, err := findAddressFlags(ctx, dir)
	if err != nil {
		// If the source cannot be read, assume the flags, which earlier releases passed to every
		// project. The build then explains what is wrong.
		return true
	}
	return found
}

// findAddressFlags reports whether the source of ./cmd suggests that it accepts addressFlags. It
// searches the main file, then the project's own packages, and then the libraries, because each
// step is slower than the one before.
func findAddressFlags(ctx context.Context, dir string) (bool, error) {
	cmdDir := filepath.Join(dir, "cmd")
	mainFile, _ := os.ReadFile(filepath.Join(cmdDir, "main.go")) // func main may be in another file
	if namesAddressFlags(string(mainFile)) {
		return true, nil
	}

	packages, err := ownPackages(ctx, dir)
	if err != nil {
		return false, err
	}
	if len(packages) == 0 {
		return false, errors.New("the project has no Go packages")
	}
	i := slices.IndexFunc(packages, func(p *goPackage) bool { return p.isMain() && p.isIn(cmdDir) })
	if i < 0 {
		return false, nil // there is no program in ./cmd
	}
	main := packages[i]

	ownSource := sourceOf(filter(packages, func(p *goPackage) bool { return p == main || main.dependsOn(p.ImportPath) }))
	if ownSourceHasFlags(dir, main, ownSource) {
		return true, nil
	}

	linked, err := listPackages(ctx, dir, "-deps", main.ImportPath)
	if err != nil {
		return false, err
	}
	librarySource := sourceOf(filter(linked, func(p *goPackage) bool { return !p.isFramework() }))
	return hasFlagsWithLibraries(ownSource, librarySource), nil
}

// ownSourceHasFlags reports whether the project's own code suggests that main accepts addressFlags.
// source is the text of main and of the project's packages that it imports.
func ownSourceHasFlags(dir string, main *goPackage, source string) bool {
	// The main that wherry new writes has the flags, even if its author has since built their names
	// in a loop. A main that imports controller-runtime is not that one.
	isScaffoldedMain := hasScaffold(dir) && !strings.Contains(source, `"`+controllerRuntime+`"`)
	if isScaffoldedMain || namesAddressFlags(source) {
		return true
	}

	// Parts of names, as in "webhook-" + key, are weak evidence. If a program can run as a migrated
	// one, that is the safer choice, because the test build then chooses its addresses. A program
	// that still links controller-runtime or an older Wherry cannot, so the flags are its only way
	// to run.
	canRunAsMigrated := checkUsesWherry([]*goPackage{main}) == nil
	return !canRunAsMigrated && mayComputeAddressFlags(source)
}

// hasFlagsWithLibraries reports whether a program accepts addressFlags if the flags that its
// libraries define are counted too.
func hasFlagsWithLibraries(ownSource, librarySource string) bool {
	source := ownSource + librarySource

	// An operator without webhooks needs only these two flags, and can tell pflag to ignore the
	// others.
	hasUsualFlags := strings.Contains(source, "health-probe-bind-address") && strings.Contains(source, "metrics-bind-address")
	ignoresOtherFlags := strings.Contains(ownSource, "UnknownFlags")
	if hasUsualFlags && ignoresOtherFlags {
		return true
	}
	return namesAddressFlags(source)
}

// probeFlagDefinition matches a call such as StringVar(&address, "health-probe-bind-address", ...)
// of flag or pflag, as in kubebuilder's main.
var probeFlagDefinition = regexp.MustCompile(`VarP?\([^,]+,\s*"health-probe-bind-address",`)

// namesAddressFlags reports whether Go source has the name or the field of each of addressFlags.
func namesAddressFlags(source string) bool {
	// In a program that defines its flags by name, a field WebhookHost is only a setting.
	derivesFlags := !probeFlagDefinition.MatchString(source)

	for name, field := range addressFlags {
		hasField := derivesFlags && strings.Contains(source, field)
		if !hasField && !strings.Contains(source, name) {
			return false
		}
	}
	return true
}

// mayComputeAddressFlags reports whether Go source has the name of each of addressFlags, or a part
// from which it may build that name.
func mayComputeAddressFlags(source string) bool {
	for name := range addressFlags {
		if !strings.Contains(source, name) && !hasPartOfName(source, name) {
			return false
		}
	}
	return true
}

// hasPartOfName reports whether Go source has a string that is name cut at a hyphen, such as
// "webhook-" or "%s-port".
func hasPartOfName(source, name string) bool {
	source = strings.ReplaceAll(source, "%s", "")
	hasString := func(text string) bool { return strings.Contains(source, `"`+text+`"`) }

	for i, char := range name {
		if char == '-' && (hasString(name[:i+1]) || hasString(name[i:])) {
			return true
		}
	}
	return false
}
