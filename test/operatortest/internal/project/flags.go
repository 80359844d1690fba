// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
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
// source, because running an unknown program could reach a real cluster. In doubt it returns true,
// since earlier releases passed the flags to every project.
func takesAddressFlags(ctx context.Context, dir string) bool {
	// This settles it for the usual project from wherry new, without a call of go list.
	mainFile, _ := os.ReadFile(filepath.Join(dir, "cmd", "main.go"))
	if namesAddressFlags(string(mainFile)) {
		return true
	}

	packages, err := ownPackages(ctx, dir)
	if err != nil || len(packages) == 0 {
		return true // the build explains what is wrong
	}
	i := slices.IndexFunc(packages, func(p *goPackage) bool { return p.isMain() && p.isIn(filepath.Join(dir, "cmd")) })
	if i < 0 {
		return false
	}
	main := packages[i]

	own := sourceOf(filter(packages, func(p *goPackage) bool { return p == main || main.dependsOn(p.ImportPath) }))
	switch {
	case hasScaffold(dir) && !strings.Contains(own, `"`+controllerRuntime+`"`):
		return true // the scaffold's main, whose author may have put the flags' names together in a loop
	case namesAddressFlags(own):
		return true
	case checkUsesWherry([]*goPackage{main}) != nil && mayComputeAddressFlags(own):
		return true // it cannot run as a migrated program, so it loses none of their protection
	}

	// A library may define some of the flags.
	linked, err := listPackages(ctx, dir, "-deps", main.ImportPath)
	if err != nil {
		return true
	}
	libraries := filter(linked, func(p *goPackage) bool { return !p.isFramework() })
	all := own + sourceOf(libraries)

	// pflag can ignore the other flags, which an operator without webhooks does not need.
	hasUsualFlags := strings.Contains(all, "health-probe-bind-address") && strings.Contains(all, "metrics-bind-address")
	if hasUsualFlags && strings.Contains(own, "UnknownFlags") {
		return true
	}
	return namesAddressFlags(all)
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
