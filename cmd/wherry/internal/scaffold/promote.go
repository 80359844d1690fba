// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/ast/astutil"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

var deprecationMarker = regexp.MustCompile(`(?m)^// ?\+kubebuilder:deprecatedversion\b.*\n`)

// Promote makes a version of a kind the one that is stored, and that the code of the project in dir uses. The version that was stored
// is marked as deprecated. If it fails, the files are as they were. Code that no longer compiles is reported, and is no failure.
func Promote(ctx context.Context, out io.Writer, dir, kind, version string) error {
	return change(ctx, out, dir, "changed", func(p *project) error { return p.promote(kind, version) })
}

// StoredVersion returns the name of the CRD of a kind of the project that dir is in, and the version that its manifest stores.
func StoredVersion(dir, kind string) (crd, version string, err error) {
	p, err := open(dir)
	if err != nil {
		return "", "", err
	}
	r, err := p.stored(kind)
	return r.Plural + "." + r.QualifiedGroup(), r.Version, err
}

// A promotion moves a project from one version of a kind to another.
type promotion struct {
	*project
	from, to values
	// keepWebhooks is set if both versions have admission webhooks of their own.
	keepWebhooks bool
}

func (p *project) promote(kind, version string) error {
	from, err := p.stored(kind)
	if err != nil {
		return err
	}
	to, err := p.version(kind, version)
	switch {
	case err != nil:
		return fmt.Errorf("%w: add it with wherry add version", err)
	case from.Version == version:
		return fmt.Errorf("%s is the stored version of %s already: deploy, and run wherry migrate-storage %[2]s", version, kind)
	case !slices.ContainsFunc(p.versions(kind), resource.Resource.HasConversionWebhook):
		return fmt.Errorf("%s has several versions without conversion: run kubebuilder create webhook --conversion first", kind)
	}
	m := &promotion{p, p.values(from), p.values(to), to.HasDefaultingWebhook() || to.HasValidationWebhook()}
	for _, step := range []func() error{m.moveMarkers, m.swapTests, m.switchCode, m.moveWebhooks, m.updateReadme} {
		if err := step(); err != nil {
			return err
		}
	}
	p.advice += fmt.Sprintf("%s is stored as %s from the next deployment on, and %s is deprecated.\n", kind, version, from.Version)
	p.next = "make test, deploy, and then: wherry migrate-storage " + kind
	p.verify = func(ctx context.Context) error {
		broken, err := p.compileErrors(ctx)
		p.advice += listing("These places do not compile with "+version+". Correct them first:", broken)
		return err
	}
	return p.editEntries(func(all []resource.Resource) []resource.Resource { return m.swapEntries(all, from.GVK, to.GVK) })
}

func (m *promotion) moveMarkers() error {
	return cmp.Or(
		m.rewrite(m.from.typesFile(), func(text string) string { return storageMarker.ReplaceAllString(text, "") }),
		m.rewrite(m.to.typesFile(), func(text string) string { return deprecationMarker.ReplaceAllString(text, "") }),
		m.mark(m.from, deprecationMarker, "deprecatedversion"),
		m.mark(m.to, storageMarker, "storageversion"),
	)
}

// updateReadme corrects the place where the README tells its reader to edit the fields.
func (m *promotion) updateReadme() error {
	if !m.has("README.md") {
		return nil
	}
	return m.rewrite("README.md", strings.NewReplacer(m.from.typesFile(), m.to.typesFile()).Replace)
}

// swapTests has the old version test the conversion. An object of the stored version is not converted.
func (m *promotion) swapTests() error {
	if !m.handWritten(m.to.conversionTest(), m.to, "spoke_test") {
		m.remove(m.to.conversionTest())
	}
	if m.has(m.from.conversionTest()) || !m.has(m.from.sampleFile()) {
		return nil
	}
	return m.render(m.from, "spoke_test")
}

// switchCode has all code use the new version, except for the API packages and the tests of single versions.
func (m *promotion) switchCode() error {
	positions := token.NewFileSet()
	files, err := m.parseAll(positions)
	if err != nil {
		return err
	}
	uses, err := m.usesWithin(m.from.apiFolder())
	if err != nil {
		return err
	}
	inBoth := slices.DeleteFunc(declarations(positions, files[m.from.typesFile()]), func(name string) bool {
		return !slices.Contains(declarations(positions, files[m.to.typesFile()]), name)
	})
	// A type that another kind has too is that kind's, outside of the files of this one.
	unshared := slices.DeleteFunc(slices.Clone(inBoth), func(name string) bool {
		inOtherKind := func(u use) bool { return u.name == name && strings.HasSuffix(u.at.Filename, "_types.go") }
		return name != m.from.Kind && slices.ContainsFunc(uses, inOtherKind)
	})
	ofGroup := declarations(positions, files[m.from.groupFile()])
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if m.staysAsItIs(name) {
			continue
		}
		names := unshared
		if m.isOfKind(name) {
			names = inBoth
		}
		if r := m.redirection(files[name], names, ofGroup); len(r.refs) > 0 {
			if err := cmp.Or(m.redirect(name, positions, files[name], r), m.rewrite(name, m.switchSample)); err != nil {
				return err
			}
		}
		if err := m.rewrite(name, m.switchWebhookMarkers); err != nil {
			return err
		}
	}
	return nil
}

func (m *promotion) isOfKind(name string) bool {
	return strings.HasPrefix(path.Base(name), m.from.Lower+"_")
}

func (m *promotion) staysAsItIs(name string) bool {
	testsOneVersion := slices.ContainsFunc(m.versions(m.from.Kind), func(r resource.Resource) bool { return m.values(r).conversionTest() == name })
	return testsOneVersion || strings.HasPrefix(name, "api/") || m.keepWebhooks && strings.HasPrefix(name, "internal/webhook/")
}

// redirection returns what a file is to take from the new package: the names of the kind. The names of the group, such as AddToScheme,
// follow unless the file still needs the old package. In that case, the new one is registered beside it.
func (m *promotion) redirection(file *ast.File, ofKind, ofGroup []string) redirection {
	var moving, group []*ast.SelectorExpr
	all := references(file, m.from.apiPackage())
	for _, ref := range all {
		if slices.Contains(ofKind, ref.Sel.Name) {
			moving = append(moving, ref)
		} else if slices.Contains(ofGroup, ref.Sel.Name) {
			group = append(group, ref)
		}
	}
	if len(moving) == 0 {
		return redirection{}
	}
	registersBoth := slices.ContainsFunc(references(file, m.to.apiPackage()), isAddToScheme)
	similar := strings.Replace(importName(file, m.from.apiPackage()), m.from.Version, m.to.Version, 1)
	name := chooseImportName(file, m.to.apiPackage(), similar, m.to.Alias, "api"+m.to.Version)
	if !registersBoth && len(moving)+len(group) == len(all) {
		moving = append(moving, group...)
	} else if !registersBoth {
		registerToo(file, group, name)
	}
	return redirection{moving, m.from.apiPackage(), m.to.apiPackage(), name}
}

func isAddToScheme(ref *ast.SelectorExpr) bool { return ref.Sel.Name == "AddToScheme" }

// registerToo adds the AddToScheme of a package to each call that gets one of old as an argument, as start does in the tests.
func registerToo(file *ast.File, old []*ast.SelectorExpr, pkg string) {
	astutil.Apply(file, nil, func(c *astutil.Cursor) bool {
		if ref, ok := c.Node().(*ast.SelectorExpr); ok && c.Name() == "Args" && isAddToScheme(ref) && slices.Contains(old, ref) {
			c.InsertAfter(&ast.SelectorExpr{X: ast.NewIdent(pkg), Sel: ast.NewIdent(ref.Sel.Name)})
		}
		return true
	})
}

func (m *promotion) switchSample(text string) string {
	if !m.has(m.to.sampleFile()) {
		return text
	}
	return strings.ReplaceAll(text, m.from.Sample, m.to.Sample)
}

// swapEntries gives the controller and the admission webhooks in PROJECT to the new version. That also takes the place of the old
// one, because a new kind gets the version of the first entry.
func (m *promotion) swapEntries(all []resource.Resource, from, to resource.GVK) []resource.Resource {
	old, promoted := entry(all, from), entry(all, to)
	if !promoted.HasController() {
		promoted.Controller, promoted.Controllers, old.Controller, old.Controllers = old.Controller, old.Controllers, false, nil
	}
	if was := old.Webhooks; was != nil && !m.keepWebhooks {
		now := cmp.Or(promoted.Webhooks, &resource.Webhooks{})
		promoted.Webhooks = withAdmission(*now, *was)
		old.Webhooks = withAdmission(*was, resource.Webhooks{})
	}
	*old, *promoted = *promoted, *old
	return all
}

func entry(all []resource.Resource, gvk resource.GVK) *resource.Resource {
	return &all[slices.IndexFunc(all, func(r resource.Resource) bool { return r.IsEqualTo(gvk) })]
}

// withAdmission returns the conversion of one entry with the admission webhooks of another, or nil if that leaves nothing.
func withAdmission(conversion, admission resource.Webhooks) *resource.Webhooks {
	admission.WebhookVersion, admission.Conversion, admission.Spoke = "v1", conversion.Conversion, conversion.Spoke
	if !admission.Conversion && !admission.Defaulting && !admission.Validation {
		return nil
	}
	return &admission
}
