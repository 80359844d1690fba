// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/afero"
	"golang.org/x/tools/txtar"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// Retire removes a version of a kind from the project in dir. It refuses the stored version, and one that is still used. It leaves a
// copy of what it removes in the folder bin. If it fails, the files are as they were.
func Retire(ctx context.Context, out io.Writer, dir, kind, version string) error {
	return change(ctx, out, dir, "changed", func(p *project) error { return p.retire(kind, version) })
}

// A retirement removes one version of a kind.
//
// The CRD keeps its conversion webhook even if one version is left. The operator owns the field caBundle in it, so the API server would
// refuse a manifest without the rest.
type retirement struct {
	*project
	old, stored values
	wasHub      bool
}

func (p *project) retire(kind, version string) error {
	stored, err := p.stored(kind)
	if err != nil {
		return err
	}
	old, err := p.version(kind, version)
	if err != nil {
		return err
	}
	if version == stored.Version {
		return fmt.Errorf("%s is the stored version of %s: make another one the stored version first, with wherry promote", version, kind)
	}
	r := &retirement{p, p.values(old), p.values(stored), old.HasConversionWebhook()}
	for _, step := range []func() error{r.checkUnused, r.removeFiles, r.removePackage} {
		if err := step(); err != nil {
			return err
		}
	}
	p.advice += fmt.Sprintf("This operator cannot read objects that are stored as %s.\n"+
		"So in each cluster, deploy a release that stores %s and run wherry migrate-storage %s before you deploy this one.\n", version, stored.Version, kind)
	p.next = "make test, deploy, and once more, for what clients have written in " + version + " meanwhile: wherry migrate-storage " + kind
	p.verify = func(ctx context.Context) error {
		broken, err := p.compileErrors(ctx)
		return cmp.Or(err, refusal("these places do not compile without "+version+"; correct them first:", broken))
	}
	return p.editEntries(func(all []resource.Resource) []resource.Resource { return withoutEntry(all, old, stored.GVK) })
}

// refusal returns an error that lists places, or nil if there are none.
func refusal(title string, places []string) error {
	if len(places) == 0 {
		return nil
	}
	return errors.New(strings.TrimSuffix(listing(title, sortedSet(places)), "\n"))
}

// ownFiles returns the files that go with the version. If it is the hub, the stored version takes over, and loses its conversion.
func (r *retirement) ownFiles() []string {
	names := []string{r.old.typesFile(), r.old.conversionFile(), r.old.conversionTest(), r.old.sampleFile()}
	if r.wasHub {
		names = append(names, r.stored.conversionFile())
	}
	return slices.DeleteFunc(names, func(name string) bool { return !r.has(name) })
}

// checkUnused returns an error that names the places that need the version.
func (r *retirement) checkUnused() error {
	inCode, err := r.usesInCode()
	if err != nil {
		return err
	}
	inText, err := r.usesInText()
	if err != nil {
		return err
	}
	title := fmt.Sprintf("%s %s is still used; change or remove these places first:", r.old.Kind, r.old.Version)
	if r.wasHub && slices.ContainsFunc(inCode, func(place string) bool { return strings.Contains(place, "/"+r.old.Lower+"_conversion.go:") }) {
		title = fmt.Sprintf("%s takes over from %s as the hub, so the other versions must convert to and from it, or be retired first.\n%s", r.stored.Version, r.old.Version, title)
	}
	return refusal(title, slices.Concat(inCode, inText))
}

// usesInCode returns the places in other files that name what the version's own files declare.
func (r *retirement) usesInCode() (places []string, err error) {
	positions, own := token.NewFileSet(), r.ownFiles()
	files, err := r.parseAll(positions)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.DeleteFunc(r.ownFiles(), func(name string) bool { return files[name] == nil }) {
		uses, err := r.usesWithin(path.Dir(name))
		if err != nil {
			return nil, err
		}
		for _, u := range uses {
			if u.declaredIn == name && !slices.Contains(own, u.at.Filename) {
				places = append(places, u.String())
			}
		}
		declared := declarations(positions, files[name])
		for other, file := range files {
			for _, ref := range references(file, r.old.Module+"/"+path.Dir(name)) {
				if slices.Contains(declared, ref.Sel.Name) && !slices.Contains(own, other) {
					places = append(places, use{name: ref.Sel.Name, at: positions.Position(ref.Pos())}.String())
				}
			}
		}
	}
	return places, nil
}

// usesInText returns the places that no compiler finds: markers of webhooks, the name of the sample, and objects in manifests.
func (r *retirement) usesInText() (places []string, err error) {
	dirs, err := r.folders()
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		names, err := afero.Glob(r.files, path.Join(dir, "*"))
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if !slices.Contains([]string{".go", ".yaml", ".yml"}, path.Ext(name)) || slices.Contains(r.ownFiles(), name) || name == sampleList {
				continue
			}
			text, err := r.files.ReadFile(name)
			if err != nil {
				return nil, err
			}
			places = append(places, r.mentions(name, string(text))...)
		}
	}
	return places, nil
}

func (r *retirement) mentions(name, text string) (places []string) {
	apiVersion := regexp.MustCompile(`^apiVersion: *["']?` + regexp.QuoteMeta(r.old.Group+"/"+r.old.Version) + `\b`)
	kind := regexp.MustCompile(`(?m)^kind: *["']?` + r.old.Kind + `\b`)
	number := 0
	for document := range strings.SplitSeq(text, "\n---") {
		for line := range strings.SplitSeq(document, "\n") {
			number++
			at := name + ":" + strconv.Itoa(number) + ": "
			switch {
			case strings.Contains(line, r.old.Sample):
				places = append(places, at+r.old.Sample)
			case webhookMarker.MatchString(line) && r.old.isCalledBy(line):
				places = append(places, at+"the marker of a webhook")
			case apiVersion.MatchString(line) && kind.MatchString(document):
				places = append(places, at+"an object")
			}
		}
	}
	return places
}

const sampleList = "config/samples/kustomization.yaml"

// removeFiles removes the version's own files, and keeps a copy: they may have work that is in no commit.
func (r *retirement) removeFiles() error {
	edited := map[string]bool{
		r.old.conversionFile():    r.handWritten(r.old.conversionFile(), r.old, "spoke") && r.handWritten(r.old.conversionFile(), r.old, "hub"),
		r.old.conversionTest():    r.handWritten(r.old.conversionTest(), r.old, "spoke_test"),
		r.stored.conversionFile(): r.handWritten(r.stored.conversionFile(), r.stored, "spoke"),
	}
	var copies txtar.Archive
	var handWritten []string
	for _, name := range r.ownFiles() {
		text, err := r.files.ReadFile(name)
		if err != nil {
			return err
		}
		copies.Files = append(copies.Files, txtar.File{Name: name, Data: text})
		if edited[name] {
			handWritten = append(handWritten, name)
		}
		r.remove(name)
	}
	archive := "bin/retired-" + r.old.Lower + "-" + r.old.Version + ".txt"
	r.advice += listing("Your own code in these files was removed:", handWritten) + archive + " has a copy of the types, the conversion, the test and the sample.\n"
	listed := regexp.MustCompile(`(?m)^ *- +` + regexp.QuoteMeta(r.old.Sample) + `\b.*\n?`)
	if err := r.rewrite(sampleList, func(text string) string { return listed.ReplaceAllString(text, "") }); err != nil {
		return err
	}
	if err := cmp.Or(r.write(archive, txtar.Format(&copies)), r.moveHub()); err != nil {
		return err
	}
	return cmp.Or(r.removeCopyFields(r.old), r.removeCopyFields(r.stored))
}

// moveHub makes the stored version the hub, if the retired one was.
func (r *retirement) moveHub() error {
	if !r.wasHub {
		return nil
	}
	for _, other := range r.versions(r.old.Kind) {
		v := r.values(other)
		if v.Version == r.old.Version || v.Version == r.stored.Version || !r.has(v.conversionFile()) {
			continue
		}
		r.advice += fmt.Sprintf("%s is the hub now: check that %s fits its fields.\n", r.stored.Version, v.conversionFile())
		inComment := strings.NewReplacer("is a *"+r.old.Version+"."+v.Kind, "is a *"+r.stored.Version+"."+v.Kind)
		if err := r.rewrite(v.conversionFile(), inComment.Replace); err != nil {
			return err
		}
	}
	return r.render(r.stored, "hub")
}

// removeCopyFields removes what the conversions of a package share, if none is left that uses it.
func (r *retirement) removeCopyFields(v values) error {
	uses, err := r.usesWithin(v.apiFolder())
	used := slices.ContainsFunc(uses, func(u use) bool { return u.declaredIn == v.copyFieldsFile() })
	if err == nil && !used && !r.handWritten(v.copyFieldsFile(), v, "copyfields") {
		r.remove(v.copyFieldsFile())
	}
	return err
}

// removePackage removes the version's package and its registration in cmd/main.go, if nothing else is in it.
func (r *retirement) removePackage() error {
	// make generate writes this again, but would leave it as it is if no type is left.
	r.remove(r.old.apiFolder() + "/" + generatedPrefix + ".deepcopy.go")
	positions := token.NewFileSet()
	files, err := r.parseAll(positions)
	if err != nil {
		return err
	}
	const program = "cmd/main.go"
	var others, places []string
	for name, file := range files {
		if path.Dir(name) == r.old.apiFolder() && name != r.old.groupFile() {
			others = append(others, path.Base(name))
		}
		for _, ref := range references(file, r.old.apiPackage()) {
			if name != program || !isAddToScheme(ref) {
				places = append(places, use{name: ref.Sel.Name, at: positions.Position(ref.Pos())}.String())
			}
		}
	}
	if addedToPackage(positions, files[r.old.groupFile()]) {
		others = append(others, "your declarations in "+path.Base(r.old.groupFile()))
	}
	if len(others) > 0 {
		r.advice += fmt.Sprintf("%s stays, because it has %s.\n", r.old.apiFolder(), strings.Join(sortedSet(others), ", "))
		return nil
	}
	if err := refusal("the package "+r.old.apiFolder()+" is still used; change or remove these places first:", places); err != nil {
		return err
	}
	r.remove(r.old.groupFile())
	if files[program] == nil {
		return nil
	}
	name := regexp.QuoteMeta(importName(files[program], r.old.apiPackage()))
	lines := regexp.MustCompile(`(?m)^\t(utilruntime\.Must\(` + name + `\.AddToScheme\(scheme\)\)|(\w+ )?` + regexp.QuoteMeta(strconv.Quote(r.old.apiPackage())) + `).*\n`)
	return r.rewrite(program, func(text string) string { return lines.ReplaceAllString(text, "") })
}

// addedToPackage reports whether the file groupversion_info.go declares more than the templates of Wherry and kubebuilder.
func addedToPackage(positions *token.FileSet, file *ast.File) bool {
	usual := []string{"SchemeGroupVersion", "GroupVersion", "SchemeBuilder", "AddToScheme"}
	return slices.ContainsFunc(declarations(positions, file), func(name string) bool { return !slices.Contains(usual, name) })
}

// withoutEntry returns the entries of PROJECT without old. If that is the hub, the stored version takes its place.
func withoutEntry(all []resource.Resource, old resource.Resource, stored resource.GVK) []resource.Resource {
	if old.HasConversionWebhook() {
		hub := entry(all, stored)
		hub.Webhooks = withAdmission(*old.Webhooks, *cmp.Or(hub.Webhooks, &resource.Webhooks{}))
	}
	all = slices.DeleteFunc(all, func(r resource.Resource) bool { return r.IsEqualTo(old.GVK) })
	for _, r := range all {
		if r.Kind == old.Kind && r.HasConversionWebhook() {
			r.Webhooks.Spoke = slices.DeleteFunc(r.Webhooks.Spoke, func(v string) bool { return v == old.Version || v == r.Version })
		}
	}
	return all
}
