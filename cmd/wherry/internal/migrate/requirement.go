// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"slices"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// This file maintains the version in the require directive for controller-runtime ("runtime" in the
// names below).
//
// That version does not matter to the migrated module itself, which replaces controller-runtime
// with Wherry. But replace directives do not apply to modules that import the migrated one. They
// compile the required version of controller-runtime against the k8s.io modules that the migration
// has upgraded, so the two must be compatible.

const (
	// runtimeRequirement is the key of the require directive for controller-runtime.
	runtimeRequirement = "require " + origin.ControllerRuntime
	// oldestFitting is the oldest version of controller-runtime that compiles with the
	// k8s.io modules that Wherry requires.
	oldestFitting = "v0.24"

	clientGo = "k8s.io/client-go"
)

// raiseRuntime upgrades mod's requirement on controller-runtime to origin.API, the version whose
// API Wherry implements. It does nothing if mod excludes that version, or does not require an older
// one.
func raiseRuntime(mod *modfile.File) error {
	target := module.Version{Path: origin.ControllerRuntime, Version: origin.API}
	excluded := slices.ContainsFunc(mod.Exclude, func(e *modfile.Exclude) bool { return e.Mod == target })
	if excluded || !requiresRuntimeBefore(mod, target.Version) || hasNewerAPI(origin.Required(mod, target.Path)) {
		return nil
	}
	return mod.AddRequire(target.Path, target.Version)
}

// hasNewerAPI reports whether a version of controller-runtime can have an API that origin.API lacks.
//
// Comparing the versions is not enough. Patch releases are tagged on a branch, so every commit of
// the main branch after v0.25.0 has a version like v0.25.1-0.20261230151019-1ce5daa6b9a3, which is
// lower than v0.25.1.
func hasNewerAPI(version string) bool {
	base, err := module.PseudoVersionBase(version)
	followsFirstRelease := err == nil && base == semver.MajorMinor(origin.API)+".0"
	return followsFirstRelease || semver.Compare(version, origin.API) > 0
}

func requiresRuntimeBefore(mod *modfile.File, version string) bool {
	required := origin.Required(mod, origin.ControllerRuntime)
	return required != "" && semver.Compare(required, version) < 0
}

// formerRuntime returns the version of controller-runtime that the project's code was written for.
// It is empty if the project requires none.
func (j journal) formerRuntime() string {
	required := origin.Required(j.mod, origin.ControllerRuntime)

	// If a migration has raised the requirement, the original version is in the backup of go.mod.
	backup, err := readMod(j.path("go.mod" + backupSuffix))
	if err == nil && j.migrated() && required == origin.API && requiresRuntimeBefore(backup, required) {
		return origin.Required(backup, origin.ControllerRuntime)
	}
	return required
}

// fitRuntime keeps controller-runtime compatible with client-go after an undo.
//
// An undo normally reverts both modules. However, client-go can remain at the migrated version, for
// example because a library that was added since needs it. If the original controller-runtime is
// too old to compile with that version, fitRuntime upgrades it again, unless the project replaces
// controller-runtime with a fork.
func (u undoing) fitRuntime(ctx context.Context) error {
	originalMinor, migratedMinor := semver.MajorMinor(u.clientGo.From.Value), semver.MajorMinor(u.clientGo.To.Value)
	clientGoVersion := origin.Required(u.mod, clientGo)
	staysRaised := originalMinor != migratedMinor && semver.MajorMinor(clientGoVersion) == migratedMinor
	isFork := slices.ContainsFunc(u.mod.Replace, func(r *modfile.Replace) bool {
		return r.Old.Path == origin.ControllerRuntime
	})
	if !staysRaised || isFork || !requiresRuntimeBefore(u.mod, oldestFitting) {
		return nil
	}

	oldRuntime := origin.Required(u.mod, origin.ControllerRuntime)
	if err := raiseRuntime(u.mod); err != nil {
		return err
	}
	u.say("client-go stays at %s, which is incompatible with controller-runtime %s, so go.mod now requires controller-runtime %s.",
		clientGoVersion, oldRuntime, origin.Required(u.mod, origin.ControllerRuntime))
	return u.complete(ctx)
}
