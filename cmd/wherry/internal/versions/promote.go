// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

const (
	deprecationMarker = "deprecatedversion"
	addToScheme       = "AddToScheme"
)

// Promote makes a version of a kind the stored version, and switches the project's code to it. The
// previous stored version is marked as deprecated. Code that no longer compiles is reported, but
// does not make the command fail.
type Promote struct {
	Kind, Version string
	Group         string // needed only if several groups have the kind
}

// Apply implements change.Verb.
func (v Promote) Apply(_ context.Context, p *project.Project) (result change.Result, err error) {
	kind := project.GroupKind(v.Kind, v.Group)
	from, err := p.Stored(kind)
	err = cmp.Or(err, p.CheckModule())
	if err != nil {
		return result, err
	}

	migrateCommand := "wherry migrate-storage " + from.Kind + p.Config.GroupFlag(from)
	to, err := p.Config.Version(kind, v.Version)
	switch {
	case err != nil:
		return result, fmt.Errorf("%w: add it with wherry add version", err)
	case from.Version == v.Version:
		return result, fmt.Errorf("%s is already the stored version of %s: deploy the operator, and run %s", v.Version, v.Kind, migrateCommand)
	case !slices.ContainsFunc(p.Config.Versions(kind), resource.Resource.HasConversionWebhook):
		return result, errWithoutConversion(v.Kind)
	}

	m := promotion{p, withSample(p, from), withSample(p, to), to.HasDefaultingWebhook() || to.HasValidationWebhook()}
	err = inOrder(m.moveMarkers, m.swapTests, m.updateReadme)
	if err != nil {
		return result, err
	}

	codeAdvice, err := m.switchCode()
	if err != nil {
		return result, err
	}
	pathAdvice, err := m.switchWebhookMarkers()
	if err != nil {
		return result, err
	}
	webhookAdvice, err := m.moveWebhooks()
	if err != nil {
		return result, err
	}
	schemeAdvice, err := m.incompleteSchemes()
	if err != nil {
		return result, err
	}
	sampleAdvice, err := swapSamples(p, m.from, m.to)
	if err != nil {
		return result, err
	}

	summary := fmt.Sprintf("%s will be stored as %s after the next deployment, and %s is deprecated.", v.Kind, v.Version, from.Version)
	result = change.Result{
		Advice:     []string{codeAdvice, pathAdvice, webhookAdvice, schemeAdvice, sampleAdvice, summary},
		Next:       "run make test, deploy the operator, and then run: " + migrateCommand,
		LeftToUser: "This code does not compile with " + v.Version + ". Fix it first:",
	}
	return result, p.Config.Edit(func(all []resource.Resource) []resource.Resource {
		return swapEntries(all, from.GVK, to.GVK, m.keepWebhooks)
	})
}

// A promotion moves a project from one version of a kind to another.
type promotion struct {
	p        *project.Project
	from, to project.Values
	// keepWebhooks is set if the promoted version already has admission webhooks. Those of the old
	// version are then left as they are.
	keepWebhooks bool
}

// moveMarkers marks the old version as deprecated, and the promoted version as stored.
func (m promotion) moveMarkers() error {
	err := m.replaceMarker(m.from, project.StorageMarker, deprecationMarker)
	if err != nil {
		return err
	}
	return m.replaceMarker(m.to, deprecationMarker, project.StorageMarker)
}

func (m promotion) replaceMarker(v project.Values, oldMarker, newMarker string) error {
	return editTypes(m.p, v, func(file *gosource.File) error {
		err := file.Unmark(v.Kind, oldMarker)
		if err != nil {
			return err
		}
		return file.Mark(v.Kind, newMarker)
	})
}

// updateReadme updates the path of the types file, which the README tells its reader to edit.
func (m promotion) updateReadme() error {
	const name = "README.md"
	if !m.p.Files.Has(name) {
		return nil
	}

	text, err := m.p.Files.Read(name)
	if err != nil {
		return err
	}
	m.p.Files.Write(name, []byte(strings.ReplaceAll(string(text), m.from.TypesFile(), m.to.TypesFile())))
	return nil
}

// swapTests replaces the conversion test of the promoted version with one for the old version,
// because objects of the stored version are not converted.
//
// The promoted version keeps its test if the user has edited it, or if the old version has neither
// a test nor the sample that a new test needs.
func (m promotion) swapTests() error {
	hasTest, hasSample := m.p.Files.Has(m.from.ConversionTest()), m.p.Files.Has(m.from.SampleFile())
	if (hasTest || hasSample) && !project.HandWritten(m.p, m.to.ConversionTest(), m.to, "spoke_test") {
		m.p.Files.Remove(m.to.ConversionTest())
	}

	if hasTest || !hasSample {
		return nil
	}
	return project.Render(m.p, m.from, "spoke_test")
}

// movable holds the identifiers that both API packages declare, so that code can switch from the
// old package to the new one.
type movable struct {
	ofKind   []string // declared in the kind's types file
	unshared []string // the subset of ofKind that no other kind uses, and the kind itself
	ofGroup  []string // declared in groupversion_info.go, such as AddToScheme
}

func (m promotion) movableNames() (names movable, err error) {
	oldFiles, err := m.p.GoFolder(m.from.APIFolder())
	if err != nil {
		return names, err
	}
	newFiles, err := m.p.GoFolder(m.to.APIFolder())
	if err != nil {
		return names, err
	}
	typesFile, err := m.p.TypesFile(m.from)
	if err != nil {
		return names, err
	}

	// commonNames returns the names in a file of the old package that the new one declares too.
	commonNames := func(file *gosource.File) []string {
		return slices.DeleteFunc(file.Declarations(), func(name string) bool {
			return !slices.ContainsFunc(newFiles, func(other *gosource.File) bool { return slices.Contains(other.Declarations(), name) })
		})
	}

	uses := gosource.Uses(oldFiles)
	names = movable{ofKind: commonNames(typesFile), ofGroup: commonNames(findFile(oldFiles, m.from.GroupFile()))}
	names.unshared = slices.DeleteFunc(slices.Clone(names.ofKind), func(name string) bool {
		inOtherKind := func(u gosource.Use) bool { return u.Name == name && strings.HasSuffix(u.File, "_types.go") }
		return name != m.from.Kind && slices.ContainsFunc(uses, inOtherKind)
	})
	return names, nil
}

// findFile returns the file with the given name, or nil.
func findFile(files []*gosource.File, name string) *gosource.File {
	if i := slices.IndexFunc(files, func(file *gosource.File) bool { return file.Name == name }); i >= 0 {
		return files[i]
	}
	return nil
}

// switchCode switches the project's Go files to the new version, except for those that staysAsItIs
// excludes. The advice lists the files that used both versions, such as a test of the conversion.
// They may still compile and pass, but no longer do what they were written for.
func (m promotion) switchCode() (advice string, err error) {
	names, err := m.movableNames()
	if err != nil {
		return "", err
	}
	files, err := m.p.GoFiles()
	if err != nil {
		return "", err
	}

	var lostOldVersion []string
	for _, file := range files {
		if m.staysAsItIs(file.Name) {
			continue
		}

		usedBoth := usesVersion(file, m.from, names.unshared) && usesVersion(file, m.to, names.unshared)
		err := inOrder(
			func() error { return m.switchPackage(file, names) },
			func() error { return m.switchSample(file) },
		)
		if err != nil {
			return "", err
		}
		m.p.Files.Write(file.Name, file.Bytes())

		if usedBoth {
			lostOldVersion = append(lostOldVersion, file.Name)
		}
	}

	title := "These files used both versions, and now use only " + m.to.Version + ". Restore the lines that should keep the old one:"
	return change.Listing(title, lostOldVersion), nil
}

// usesVersion reports whether file uses one version of a kind: through one of kindNames in its API
// package, through that package's GroupVersion, or through its sample.
func usesVersion(file *gosource.File, v project.Values, kindNames []string) bool {
	isKind := func(ref gosource.Reference) bool { return slices.Contains(kindNames, ref.Name) || isVersionOf(ref, v) }
	isSample := func(text gosource.Text) bool { return path.Base(text.Value) == v.Sample }
	return slices.ContainsFunc(file.References(v.APIPackage()), isKind) || slices.ContainsFunc(file.Texts(), isSample)
}

// isOfKind reports whether a file is named after the kind, as backup_controller.go is.
func (m promotion) isOfKind(name string) bool {
	return strings.HasPrefix(path.Base(name), m.from.Lower+"_") || strings.HasPrefix(path.Base(name), m.from.FileName()+"_")
}

// staysAsItIs reports whether a file is tied to a particular version, and so must not be switched.
// That applies to conversion tests, API packages and, with keepWebhooks, webhooks.
func (m promotion) staysAsItIs(name string) bool {
	testsOneVersion := slices.ContainsFunc(m.p.Config.Versions(m.from.GroupKind()), func(r resource.Resource) bool {
		return m.p.Values(r).ConversionTest() == name
	})
	return testsOneVersion || strings.HasPrefix(name, "api/") || m.keepWebhooks && strings.HasPrefix(name, "internal/webhook/")
}

// switchPackage redirects a file's references to the kind from the old API package to the new one.
//
// Group-level names, such as AddToScheme, are redirected too, unless the file may still need the
// old package. In that case, the file adds both packages to its scheme.
func (m promotion) switchPackage(file *gosource.File, names movable) error {
	// A type that is shared with another kind moves only in the files named after this kind.
	// Elsewhere it is assumed to be used for the other kind.
	namesToMove := names.unshared
	if m.isOfKind(file.Name) {
		namesToMove = names.ofKind
	}
	shouldMove := func(ref gosource.Reference) bool {
		return slices.Contains(namesToMove, ref.Name) || slices.Contains(names.ofGroup, ref.Name) && isVersionOf(ref, m.from)
	}

	// Find out whether the file uses the old package for this kind, for anything else, or both.
	usesKind, usesOthers := false, false
	for _, ref := range file.References(m.from.APIPackage()) {
		if shouldMove(ref) {
			usesKind = true
		} else if !slices.Contains(names.ofGroup, ref.Name) || m.namesOtherKind(ref) {
			usesOthers = true
		}
	}

	similarAlias := strings.Replace(file.ImportName(m.from.APIPackage()), m.from.Version, m.to.Version, 1)
	move := gosource.Move{From: m.from.APIPackage(), To: m.to.APIPackage()}
	move.As = file.ChooseImportName(move.To, similarAlias, m.to.Alias, "api"+m.to.Version)

	registersNew := slices.ContainsFunc(file.References(move.To), func(ref gosource.Reference) bool { return ref.Name == addToScheme })
	switch {
	case registersNew || usesOthers && !usesKind:
		// The file already registers the new package, or does not need it.
	case usesKind && !usesOthers:
		// The file no longer needs the old package. This also widens shouldMove.
		namesToMove = slices.Concat(namesToMove, names.ofGroup)
	default:
		// The file uses several kinds, or builds a scheme for other files.
		err := file.Repeat(move, addToScheme)
		if err != nil {
			return err
		}
	}
	return file.Redirect(move, shouldMove)
}

// namesOtherKind reports whether ref names another kind of the group, as in
// SchemeGroupVersion.WithKind("Other").
func (m promotion) namesOtherKind(ref gosource.Reference) bool {
	return slices.ContainsFunc(m.p.Config.InGroup(m.from.Group), func(r resource.Resource) bool {
		return r.Kind != m.from.Kind && isVersionOf(ref, m.p.Values(r))
	})
}

// switchSample makes file refer to the sample of the new version, if there is one.
func (m promotion) switchSample(file *gosource.File) error {
	if !m.p.Files.Has(m.to.SampleFile()) {
		return nil
	}
	return file.ReplaceFileName(m.from.Sample, m.to.Sample)
}
