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

// The required version of controller-runtime does not matter to a module that replaces it. But a
// module that imports that one ignores the replace line, and compiles the required version with
// the k8s.io modules that the migration has raised.

const (
	// runtimeRequirement is the key of that directive.
	runtimeRequirement = "require " + origin.ControllerRuntime
	// oldestFitting is the oldest controller-runtime that compiles with Wherry's k8s.io modules.
	oldestFitting = "v0.24"

	clientGo = "k8s.io/client-go"
)

// raiseRuntime makes mod require the controller-runtime whose API Wherry has, if it requires an
// older one and does not exclude that version.
func raiseRuntime(mod *modfile.File) error {
	wanted := module.Version{Path: origin.ControllerRuntime, Version: origin.API}
	excluded := slices.ContainsFunc(mod.Exclude, func(e *modfile.Exclude) bool { return e.Mod == wanted })
	if excluded || !requiresRuntimeBefore(mod, wanted.Version) {
		return nil
	}
	return mod.AddRequire(wanted.Path, wanted.Version)
}

func requiresRuntimeBefore(mod *modfile.File, version string) bool {
	required := origin.Required(mod, origin.ControllerRuntime)
	return required != "" && semver.Compare(required, version) < 0
}

// formerRuntime returns the version of controller-runtime that the project's code was written for.
// It is empty if the project requires none.
func (j journal) formerRuntime() string {
	required := origin.Required(j.mod, origin.ControllerRuntime)
	former, err := readMod(j.path("go.mod" + kept))
	if err == nil && j.migrated() && required == origin.API && requiresRuntimeBefore(former, required) {
		return origin.Required(former, origin.ControllerRuntime)
	}
	return required
}

// fitRuntime raises an old controller-runtime again if client-go has not gone back with it.
func (u undoing) fitRuntime(ctx context.Context) error {
	before, migrated := semver.MajorMinor(u.clientGo.From.Value), semver.MajorMinor(u.clientGo.To.Value)
	current := origin.Required(u.mod, clientGo)
	staysRaised := before != migrated && semver.MajorMinor(current) == migrated
	isFork := slices.ContainsFunc(u.mod.Replace, func(r *modfile.Replace) bool { return r.Old.Path == origin.ControllerRuntime })
	if !staysRaised || isFork || !requiresRuntimeBefore(u.mod, oldestFitting) {
		return nil
	}

	former := origin.Required(u.mod, origin.ControllerRuntime)
	if err := raiseRuntime(u.mod); err != nil {
		return err
	}
	u.say("client-go stays at %s, with which controller-runtime %s does not compile. go.mod requires controller-runtime %s.",
		current, former, origin.Required(u.mod, origin.ControllerRuntime))
	return u.complete(ctx)
}
