// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/module"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// probePackage is where the go command is made to see templates/probe.go.txt.
const probePackage = "./internal/wherryprobe"

// probe gets the module of a kind, and asks its package for the group and the version. go.mod and go.sum are changed in memory.
func (p *project) probe(ctx context.Context, progress io.Writer, f Foreign) (foreignKind, error) {
	pkg, _, _ := strings.Cut(f.Package, "@")
	if err := module.CheckImportPath(pkg); err != nil {
		return foreignKind{}, fmt.Errorf("--package %q is not an import path: %w", pkg, errors.Unwrap(err))
	}
	if err := p.checkVendored(pkg); err != nil {
		return foreignKind{}, err
	}
	_, _ = fmt.Fprintf(progress, "Getting and compiling %s.\n", f.Package)
	said, err := p.runProbe(ctx, pkg, f.Package)
	if err != nil {
		return foreignKind{}, err
	}
	var kinds []string
	for line := range strings.Lines(said) {
		var group, version, kind string
		if _, err := fmt.Sscanf(line, "%q %s %s", &group, &version, &kind); err != nil {
			continue // the package has printed something itself
		}
		if kinds = append(kinds, kind); kind == f.Kind {
			isCore := strings.HasPrefix(pkg, "k8s.io/api/")
			r := resource.Resource{GVK: foreignGVK(group, version, kind), Plural: cmp.Or(f.Plural, resource.RegularPlural(kind)), Path: pkg, Core: isCore, External: !isCore}
			return foreignKind{Resource: r, group: group, namespaced: !f.ClusterScoped}, nil
		}
	}
	slices.Sort(kinds)
	return foreignKind{}, fmt.Errorf("%s has no kind %s that can be watched: it has %s", pkg, f.Kind, cmp.Or(strings.Join(kinds, ", "), "none"))
}

// runProbe returns what the probe prints for pkg. query is pkg, with the version of its module if the user has given one.
func (p *project) runProbe(ctx context.Context, pkg, query string) (said string, err error) {
	ctx, cancel := context.WithTimeout(ctx, generateTimeout)
	defer cancel()
	temp, err := os.MkdirTemp("", "wherry-probe")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()
	if err := p.writeProbe(temp, pkg); err != nil {
		return "", err
	}
	modfile, overlay := "-modfile="+filepath.Join(temp, "go.mod"), "-overlay="+filepath.Join(temp, "overlay.json")
	commands := [][]string{{"get", modfile, query}, {"mod", "tidy", modfile, overlay}, {"run", "-mod=mod", modfile, overlay, probePackage}}
	if query == pkg { // go get would upgrade a module that the project has already
		commands = commands[1:]
	}
	for _, args := range commands {
		if said, err = tool.Run(ctx, p.dir, "go", args...); err != nil {
			_, complaint, _ := strings.Cut(err.Error(), "\n") // the command line has only temporary names
			problem := "cannot be had: give the path of the package with the type, such as MODULE/api/v1, or choose a version of its module with @VERSION"
			if args[0] == "run" {
				problem = "must compile with this project's modules, and have the function AddToScheme"
			}
			return "", fmt.Errorf("the package %s %s\n%s", query, problem, cmp.Or(complaint, err.Error()))
		}
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(temp, name))
		if err = cmp.Or(err, p.write(name, text)); err != nil {
			return "", err
		}
	}
	return said, nil
}

// writeProbe fills the folder temp with the probe, its overlay, and copies of go.mod and go.sum.
func (p *project) writeProbe(temp, pkg string) error {
	program, err1 := templates.ReadFile("templates/probe.go.txt")
	overlay, err2 := json.Marshal(map[string]map[string]string{"Replace": {probePackage + "/main.go": filepath.Join(temp, "main.go")}})
	mod, err3 := p.files.ReadFile("go.mod")
	sum, _ := p.files.ReadFile("go.sum") // tidy writes a missing one
	errs := []error{err1, err2, err3}
	for name, text := range map[string][]byte{"main.go": bytes.ReplaceAll(program, []byte("PACKAGE"), []byte(pkg)), "overlay.json": overlay, "go.mod": mod, "go.sum": sum} {
		errs = append(errs, os.WriteFile(filepath.Join(temp, name), text, 0o600))
	}
	return errors.Join(errs...)
}
