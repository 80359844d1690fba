// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"path"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// This file switches a project's Go code to the promoted version of a kind, so that v1alpha1.Backup
// becomes v1.Backup.
//
// Replacing the import is not enough, because the old API package may contain other kinds that stay
// at their version. Instead, each reference to the package is classified by the name that it uses:
//
//   - A name of the promoted kind, such as Backup or BackupSpec, moves to the new package.
//   - A name of the whole API group, such as AddToScheme or GroupVersion, moves only if the file
//     uses the old package for the promoted kind alone.
//   - Any other name stays.

// addToScheme is the name of the function that registers an API package's types.
const addToScheme = "AddToScheme"

// switchCode switches the project's Go files to the new version. The advice lists the files that
// used both versions, such as a conversion test, because they may still compile and pass without
// doing what they were written for.
func (p promotion) switchCode() (advice string, err error) {
	names, err := p.findMovableNames()
	if err != nil {
		return "", err
	}
	files, err := p.project.GoFiles()
	if err != nil {
		return "", err
	}

	var usedBoth []string
	for _, file := range files {
		if p.isTiedToVersion(file.Name) {
			continue
		}
		if usesVersion(file, p.from, names.kindOnly) && usesVersion(file, p.to, names.kindOnly) {
			usedBoth = append(usedBoth, file.Name)
		}

		if err := p.switchReferences(file, names); err != nil {
			return "", err
		}
		if err := p.switchSample(file); err != nil {
			return "", err
		}
		p.project.Files.Write(file.Name, file.Bytes())
	}

	title := "These files used both versions, and now use only " + p.to.Version +
		". Restore the lines that should keep the old one:"
	return change.Listing(title, usedBoth), nil
}

// isTiedToVersion reports whether a file is written for one particular version, regardless of which
// is stored, and therefore must not be switched.
func (p promotion) isTiedToVersion(fileName string) bool {
	for _, version := range p.project.Config.Versions(p.from.GroupKind()) {
		if fileName == p.project.Values(version).ConversionTest() {
			return true
		}
	}
	if strings.HasPrefix(fileName, "api/") {
		return true
	}
	return p.keepWebhooks && strings.HasPrefix(fileName, "internal/webhook/")
}

// usesVersion reports whether file uses one version of a kind, through its API package or through
// the name of its sample manifest.
func usesVersion(file *gosource.File, version project.Values, kindNames []string) bool {
	for _, ref := range file.References(version.APIPackage()) {
		if slices.Contains(kindNames, ref.Name) || isVersionOf(ref, version) {
			return true
		}
	}
	for _, literal := range file.Texts() {
		if path.Base(literal.Value) == version.Sample {
			return true
		}
	}
	return false
}

// switchSample makes file refer to the sample manifest of the new version, if there is one.
func (p promotion) switchSample(file *gosource.File) error {
	if !p.project.Files.Has(p.to.SampleFile()) {
		return nil
	}
	return file.ReplaceFileName(p.from.Sample, p.to.Sample)
}

// switchReferences redirects a file's references from the old API package to the new one.
func (p promotion) switchReferences(file *gosource.File, names movableNames) error {
	move := p.packageMove(file)
	isForKind := func(ref gosource.Reference) bool {
		return p.purposeOf(ref, file.Name, names) == forPromotedKind
	}
	isForOthers := func(ref gosource.Reference) bool {
		return p.purposeOf(ref, file.Name, names) == forOthers
	}
	isForKindOrGroup := func(ref gosource.Reference) bool { return !isForOthers(ref) }

	oldRefs := file.References(move.From)
	needsNew := slices.ContainsFunc(oldRefs, isForKind)
	needsOld := slices.ContainsFunc(oldRefs, isForOthers)

	switch {
	case usesAddToScheme(file, move.To):
		// The file already registers the new package, so leave its scheme alone.
		return file.Redirect(move, isForKind)
	case needsOld && !needsNew:
		// The file deals only with other kinds.
		return nil
	case needsNew && !needsOld:
		// The new package replaces the old one everywhere, including in the scheme.
		return file.Redirect(move, isForKindOrGroup)
	default:
		// The file uses both packages, or only builds a scheme for other files, so register both.
		if err := file.Repeat(move, addToScheme); err != nil {
			return err
		}
		return file.Redirect(move, isForKind)
	}
}

// packageMove returns the two import paths, and the name under which file imports the new package.
// If possible, that name follows the file's style, so that storagev1alpha1 becomes storagev1.
func (p promotion) packageMove(file *gosource.File) gosource.Move {
	oldPackage, newPackage := p.from.APIPackage(), p.to.APIPackage()
	similarName := strings.Replace(file.ImportName(oldPackage), p.from.Version, p.to.Version, 1)
	return gosource.Move{
		From: oldPackage,
		To:   newPackage,
		As:   file.ChooseImportName(newPackage, similarName, p.to.Alias, "api"+p.to.Version),
	}
}

func usesAddToScheme(file *gosource.File, importPath string) bool {
	return slices.ContainsFunc(file.References(importPath), func(ref gosource.Reference) bool {
		return ref.Name == addToScheme
	})
}

// A purpose describes what a reference to the old API package is used for.
type purpose int

const (
	forPromotedKind purpose = iota // as in v1alpha1.Backup
	forGroup                       // as in v1alpha1.AddToScheme
	forOthers                      // another kind, or anything else that cannot move
)

// purposeOf classifies a reference to the old API package in the named file.
func (p promotion) purposeOf(ref gosource.Reference, fileName string, names movableNames) purpose {
	switch {
	case slices.Contains(names.kindOnly, ref.Name):
		return forPromotedKind
	case slices.Contains(names.shared, ref.Name) && p.isNamedAfterKind(fileName):
		// For a shared type, the file's name is the only hint about which kind it is used for.
		return forPromotedKind
	case slices.Contains(names.group, ref.Name):
		return p.purposeOfGroupName(ref)
	default:
		return forOthers
	}
}

// purposeOfGroupName classifies a reference to a group-wide name. The surrounding statement can
// narrow it to one kind, as in v1alpha1.GroupVersion.WithKind("Backup").
func (p promotion) purposeOfGroupName(ref gosource.Reference) purpose {
	if isVersionOf(ref, p.from) {
		return forPromotedKind
	}
	for _, other := range p.project.Config.InGroup(p.from.Group) {
		if other.Kind != p.from.Kind && isVersionOf(ref, p.project.Values(other)) {
			return forOthers
		}
	}
	return forGroup
}

// isNamedAfterKind reports whether a file is named after the kind, as backup_controller.go is.
func (p promotion) isNamedAfterKind(fileName string) bool {
	base := path.Base(fileName)
	return strings.HasPrefix(base, p.from.Lower+"_") || strings.HasPrefix(base, p.from.FileName()+"_")
}

// movableNames holds the names that both the old and the new API package declare. A reference to
// any other name would not compile after a move.
type movableNames struct {
	kindOnly []string // the kind, and the other names in its types file that no other kind uses
	shared   []string // the names in the kind's types file that another kind uses too
	group    []string // the names in groupversion_info.go
}

func (p promotion) findMovableNames() (movableNames, error) {
	oldPackage, err := p.project.GoFolder(p.from.APIFolder())
	if err != nil {
		return movableNames{}, err
	}
	newPackage, err := p.project.GoFolder(p.to.APIFolder())
	if err != nil {
		return movableNames{}, err
	}
	typesFile, err := p.project.TypesFile(p.from)
	if err != nil {
		return movableNames{}, err
	}

	// Each kind has its own types file, and Uses reports only cross-file uses, so a use in a types
	// file comes from another kind.
	usedByOtherKind := map[string]bool{}
	for _, use := range gosource.Uses(oldPackage) {
		if strings.HasSuffix(use.File, "_types.go") {
			usedByOtherKind[use.Name] = true
		}
	}

	groupFile := findFile(oldPackage, p.from.GroupFile())
	names := movableNames{group: declaredInBoth(groupFile, newPackage)}
	for _, name := range declaredInBoth(typesFile, newPackage) {
		if name != p.from.Kind && usedByOtherKind[name] {
			names.shared = append(names.shared, name)
		} else {
			names.kindOnly = append(names.kindOnly, name)
		}
	}
	return names, nil
}

// declaredInBoth returns the names that both oldFile and some file of newPackage declare.
func declaredInBoth(oldFile *gosource.File, newPackage []*gosource.File) []string {
	var newNames []string
	for _, file := range newPackage {
		newNames = append(newNames, file.Declarations()...)
	}

	var common []string
	for _, name := range oldFile.Declarations() {
		if slices.Contains(newNames, name) {
			common = append(common, name)
		}
	}
	return common
}
