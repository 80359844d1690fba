// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// Foreign names a kind that the project does not define.
type Foreign struct {
	Kind string
	// Package is the import path of its Go type, and may end in @VERSION of its module. It is empty for a kind of Kubernetes.
	Package string
	// Plural and ClusterScoped describe the kind in Package, whose code does not tell them. An empty plural is the regular one.
	Plural        string
	ClusterScoped bool
}

// foreignKind is the entry in PROJECT of such a kind, and what that lacks.
type foreignKind struct {
	resource.Resource
	group      string // as the API server knows it
	namespaced bool
}

func (k foreignKind) scope() string {
	if k.namespaced {
		return "namespaced"
	}
	return "cluster-scoped"
}

// foreignValues are what the templates for such a kind need besides the other values.
type foreignValues struct {
	Package      string
	TrackReads   bool // the project's Wherry has it
	OnlyMetadata bool // the objects must stay out of the cache
}

// Controller adds a controller for a kind of Kubernetes or of another module. It tells progress when it has to get that module.
func Controller(ctx context.Context, progress io.Writer, f Foreign) Addition {
	return func(p *project) error {
		if strings.ContainsAny(f.Kind, "./") {
			return fmt.Errorf("%q is not a kind: write only its name, such as Ingress, and choose another group or version with --package", f.Kind)
		}
		if err := cmp.Or(checkKind(f.Kind), checkPlural(f.Plural)); err != nil {
			return err
		}
		if name := "internal/controller/" + strings.ToLower(f.Kind) + "_controller.go"; p.has(name) {
			return fmt.Errorf("%s has a controller already: edit %s", f.Kind, name)
		}
		k, err := p.findForeign(ctx, progress, f)
		if err != nil {
			return err
		}
		v, err := p.foreignValues(k)
		if err != nil {
			return err
		}
		if err := p.render(v, "foreign"); err != nil {
			return err
		}
		if !k.Core && !p.hasPrerequisite(v) {
			p.advice += fmt.Sprintf("The new files assume that the CRD is named %s.%s, and is %s. If that is wrong, correct them.\n", v.Plural, v.Group, k.scope())
			if err := p.render(v, "prerequisite"); err != nil {
				return err
			}
		}
		if !k.namespaced && p.has(namespacesOverlay) {
			p.advice += tooWideForRoles(k.Kind)
		}
		return p.recordForeign(k)
	}
}

func (p *project) findForeign(ctx context.Context, progress io.Writer, f Foreign) (foreignKind, error) {
	k, isBuiltin := builtin(f.Kind)
	switch {
	case f.Package == "" && (f.Plural != "" || f.ClusterScoped):
		return k, errors.New("--plural and --namespaced describe the kind in --package: leave them out, or name the package")
	case isBuiltin && (f.Package == "" || f.Package == k.Path):
		return k, p.checkVendored(k.Path)
	case f.Package != "":
		return p.probe(ctx, progress, f)
	case slices.Contains(p.kinds(), f.Kind):
		return k, fmt.Errorf("%s is a kind of this project: this command is for the kinds of others", f.Kind)
	}
	for _, k := range builtins() {
		if strings.EqualFold(f.Kind, k.Kind) || strings.EqualFold(f.Kind, k.Plural) {
			return k, fmt.Errorf("there is no kind %s: write %s", f.Kind, k.Kind)
		}
	}
	return k, fmt.Errorf("%s is no stable kind of Kubernetes: give the import path of its Go type with --package, or define it with wherry add kind", f.Kind)
}

// checkVendored returns an error if the project's vendor folder would hide a package.
func (p *project) checkVendored(pkg string) error {
	if p.has("vendor/modules.txt") && !p.has(path.Join("vendor", pkg)) {
		return errors.New("the folder vendor lacks " + pkg + ": move it away, repeat this command, and run go mod vendor")
	}
	return nil
}

func (p *project) foreignValues(k foreignKind) (values, error) {
	alias, err := p.importName(k)
	return values{
		Module: p.config.GetRepository(), Group: k.group, Version: k.Version, Alias: alias,
		Kind: k.Kind, Lower: strings.ToLower(k.Kind), Plural: k.Plural, Namespaced: k.namespaced,
		foreignValues: foreignValues{Package: k.Path, TrackReads: !p.withoutKeep, OnlyMetadata: k.Path == "k8s.io/api/core/v1" && k.Kind == "Secret"},
	}, err
}

// importName returns the name that cmd/main.go has for the kind's package, or else one that is free there.
func (p *project) importName(k foreignKind) (string, error) {
	text, err := p.files.ReadFile("cmd/main.go")
	if err != nil {
		return "", err
	}
	file, err := parser.ParseFile(token.NewFileSet(), "cmd/main.go", text, parser.ImportsOnly)
	if err != nil {
		return "", fmt.Errorf("correct this first: %w", err)
	}
	own := p.resources[0]
	own.Version = k.Version // which the project may get later
	taken := []string{p.values(own).Alias, "webhook" + k.Version}
	for _, imported := range file.Imports {
		if imported.Name == nil || imported.Name.Name == "_" {
			continue
		}
		if imported.Path.Value == strconv.Quote(k.Path) {
			return imported.Name.Name, nil
		}
		taken = append(taken, imported.Name.Name)
	}
	name := k.ImportAlias()
	for slices.Contains(taken, name) || !token.IsIdentifier(name) {
		name = "other" + name
	}
	return name, nil
}

// hasPrerequisite reports whether the project's tests have a CRD for the kind.
func (p *project) hasPrerequisite(v values) bool {
	entries, _ := p.files.ReadDir("test/prerequisites") // most projects have none
	for _, entry := range entries {
		if text, _ := p.files.ReadFile("test/prerequisites/" + entry.Name()); strings.Contains(string(text), "name: "+v.Plural+"."+v.Group) {
			return true
		}
	}
	return false
}

func (p *project) recordForeign(k foreignKind) error {
	k.Controllers = &resource.Controllers{{Name: strings.ToLower(k.Kind)}}
	if err := p.config.UpdateResource(k.Resource); err != nil {
		return err
	}
	return p.saveConfig()
}
