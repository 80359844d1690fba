// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"path"
	"slices"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// incompleteSchemes checks that the project still registers the API versions that it uses, now that
// switchCode has edited it. A missing AddToScheme call compiles, and fails only at run time. The
// check is a heuristic, so the suspicious places are returned as advice rather than as an error.
func (p promotion) incompleteSchemes() (advice string, err error) {
	files, err := p.project.GoFiles()
	if err != nil {
		return "", err
	}
	files = slices.DeleteFunc(files, func(file *gosource.File) bool { return p.isTiedToVersion(file.Name) })

	var places []string
	report := func(file *gosource.File, refs []gosource.Reference, missingVersion project.Values) {
		for _, ref := range refs {
			places = append(places, place(file.Name, ref.Line, "add the "+addToScheme+" of "+missingVersion.APIFolder()))
		}
	}

	for _, file := range files {
		packageFiles := slices.DeleteFunc(slices.Clone(files), func(other *gosource.File) bool {
			return path.Dir(other.Name) != path.Dir(file.Name)
		})
		oldRefs, newRefs := registrations(file, p.from), registrations(file, p.to)

		// Each registration of the old version should be paired with one for the new version, unless the
		// file only uses kinds that remain in the old version.
		isForOtherKinds := p.usesKindOf(file, p.from) && !p.usesKindOf(file, p.to)
		fileLacksNew := len(oldRefs) > len(newRefs) && !isForOtherKinds
		if fileLacksNew || p.lacksRegistration(packageFiles, p.to) {
			report(file, oldRefs, p.to)
		}

		// Conversely, the package may still use the old version, but no longer register it.
		if p.lacksRegistration(packageFiles, p.from) {
			report(file, newRefs, p.from)
		}
	}
	return change.Listing(`These schemes may be missing a version, which would cause the error "no kind is registered":`, places), nil
}

// registrations returns the references through which file may add v's API package to a scheme.
func registrations(file *gosource.File, v project.Values) []gosource.Reference {
	return slices.DeleteFunc(file.References(v.APIPackage()), func(ref gosource.Reference) bool {
		return ref.Name != addToScheme && ref.Name != "SchemeBuilder"
	})
}

// usesKindOf reports whether file refers to any of the project's kinds, or to its list type, in v's
// API package.
func (p promotion) usesKindOf(file *gosource.File, v project.Values) bool {
	for _, ref := range file.References(v.APIPackage()) {
		for _, r := range p.project.Config.InGroup(v.Group) {
			if ref.Name == r.Kind || ref.Name == r.Kind+"List" {
				return true
			}
		}
	}
	return false
}

// lacksRegistration reports whether any of the files uses a kind from v's API package, while none
// of them adds that package to a scheme.
func (p promotion) lacksRegistration(files []*gosource.File, v project.Values) bool {
	uses := func(file *gosource.File) bool { return p.usesKindOf(file, v) }
	registers := func(file *gosource.File) bool { return len(registrations(file, v)) > 0 }
	return slices.ContainsFunc(files, uses) && !slices.ContainsFunc(files, registers)
}
