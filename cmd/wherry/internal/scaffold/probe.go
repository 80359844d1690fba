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
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/migrate"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold/templates"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// probeFolder is where the go command is made to see templates/probe.go.txt.
const probeFolder = "./internal/wherryprobe"

// A probe is a program that asks a package for its kinds. It is built with copies of go.mod and go.sum.
type probe struct {
	files *draft.Draft
	temp  string
	pkg   string
	query string // pkg, with the version of its module if the user has given one

	workspace tool.Workspace
	// fromWorkspace is set if a module of the workspace has the package. Then go.mod and go.sum stay as they are.
	fromWorkspace bool
}

// probed is what a probe has found.
type probed struct {
	kinds  []schema.GroupVersionKind
	module string   // with its version and date
	advice []string // what has changed in go.mod
}

// probePackage gets the module of a package, and returns the kinds in that package. go.mod and go.sum are changed in the draft.
func probePackage(ctx context.Context, progress io.Writer, files *draft.Draft, query string) (found probed, err error) {
	pkg, _, _ := strings.Cut(query, "@")
	err = module.CheckImportPath(pkg)
	if err != nil {
		return found, fmt.Errorf("--package %q is not an import path: %w", pkg, errors.Unwrap(err))
	}
	_, _ = fmt.Fprintf(progress, "Getting and compiling %s.\n", query)
	ctx, cancel := context.WithTimeout(ctx, change.ToolTimeout)
	defer cancel()
	temp, err := os.MkdirTemp("", "wherry-probe")
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temp)) }()
	p := probe{files: files, temp: temp, pkg: pkg, query: query, workspace: tool.FindWorkspace(ctx, files.Dir)}
	if p.workspace.InUse && query == pkg {
		isMain, _ := tool.RunInWorkspace(ctx, files.Dir, "go", "list", "-find", "-f", "{{.Module.Main}}", pkg) // or it must be downloaded
		p.fromWorkspace = isMain == "true"
	}
	return p.run(ctx)
}

func (p probe) run(ctx context.Context) (found probed, err error) {
	err = p.write()
	if err != nil {
		return found, err
	}
	found.module, err = p.download(ctx)
	if err != nil {
		return found, fmt.Errorf("the package %s cannot be had: give the path of the package with the type, such as MODULE/api/v1, "+
			"or choose a version of its module with @VERSION\n%w", p.query, err)
	}
	said, err := p.goCommand(ctx, []string{"run", "-mod=mod"}, probeFolder)
	if err != nil {
		return found, fmt.Errorf("the package %s in %s must compile with this project's modules, and have the function AddToScheme; "+
			"choose another version with @VERSION\n%w", p.pkg, found.module, err)
	}
	for line := range strings.Lines(said) {
		var gvk schema.GroupVersionKind
		_, err := fmt.Sscanf(line, "%q %s %s", &gvk.Group, &gvk.Version, &gvk.Kind)
		if err == nil { // or else the package has printed something itself
			found.kinds = append(found.kinds, gvk)
		}
	}
	moved, err := p.keepModules()
	chosen := "The kind comes from " + found.module + "."
	if p.query == p.pkg && !p.fromWorkspace {
		chosen += " If you want another version, run: go get " + p.pkg + "@VERSION"
	}
	found.advice = append([]string{chosen}, moved...)
	return found, err
}

// write fills the temporary folder with the probe, its overlay, and copies of go.mod and go.sum.
func (p probe) write() error {
	program, err1 := templates.Files.ReadFile("probe.go.txt")
	overlay, err2 := json.Marshal(map[string]map[string]string{"Replace": {probeFolder + "/main.go": filepath.Join(p.temp, "main.go")}})
	mod, err3 := p.files.Read("go.mod")
	sum, _ := p.files.Read("go.sum") // tidy writes a missing one
	errs := []error{err1, err2, err3}
	program = bytes.ReplaceAll(program, []byte("PACKAGE"), []byte(p.pkg))
	for name, text := range map[string][]byte{"main.go": program, "overlay.json": overlay, "go.mod": mod, "go.sum": sum} {
		errs = append(errs, os.WriteFile(filepath.Join(p.temp, name), text, 0o600))
	}
	return errors.Join(errs...)
}

// goCommand runs the go command on the copies.
func (p probe) goCommand(ctx context.Context, verb []string, args ...string) (string, error) {
	flags := append(verb, "-modfile="+filepath.Join(p.temp, "go.mod"), "-overlay="+filepath.Join(p.temp, "overlay.json"))
	run := tool.Run
	if p.fromWorkspace { // a workspace allows neither -mod=mod nor -modfile
		run, flags = tool.RunInWorkspace, []string{verb[0], flags[len(flags)-1]}
	}
	said, err := run(ctx, p.files.Dir, "go", append(flags, args...)...)
	if err != nil {
		_, complaint, _ := strings.Cut(err.Error(), "\n") // the command line has only temporary names
		return "", errors.New(cmp.Or(complaint, err.Error()))
	}
	return said, nil
}

// download adds the package's module to the copy of go.mod, and describes it.
func (p probe) download(ctx context.Context) (string, error) {
	if p.fromWorkspace {
		return "a module of " + p.workspace.File, nil
	}
	if p.query != p.pkg { // without a version, go get would upgrade a module that the project has already
		_, err := p.goCommand(ctx, []string{"get"}, p.query)
		if err != nil {
			return "", err
		}
	}
	// tidy would look for the other modules of a workspace on the network.
	add, args := []string{"mod", "tidy"}, []string(nil)
	if p.workspace.InUse {
		add, args = []string{"list", "-mod=mod", "-deps"}, []string{probeFolder}
	}
	_, err := p.goCommand(ctx, add, args...)
	if err != nil {
		return "", err
	}
	const described = `{{with .Module}}{{.Path}}{{with .Replace}} => {{.Path}}{{end}}{{with or .Replace .}}` +
		`{{with .Version}} {{.}}{{end}}{{with .Time}} of {{.Format "January 2006"}}{{end}}{{end}}{{end}}`
	return p.goCommand(ctx, []string{"list", "-e", "-mod=mod"}, "-f", described, p.pkg)
}

// keepModules puts the copies of go.mod and go.sum into the draft. It says which versions of Go and of direct requirements have moved.
func (p probe) keepModules() (advice []string, err error) {
	before, err := p.draftedGoMod()
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(p.temp, name))
		if err != nil {
			return nil, err
		}
		p.files.Write(name, text)
	}
	after, err := p.draftedGoMod()
	if err != nil {
		return nil, err
	}
	var moved []string
	for _, r := range before.Require {
		if now := origin.Required(after, r.Mod.Path); !r.Indirect && now != "" && now != r.Mod.Version {
			moved = append(moved, r.Mod.Path+" "+r.Mod.Version+" => "+now)
		}
	}
	advice = []string{change.Listing("These requirements in go.mod have moved:", moved)}
	if before.Go == nil || after.Go == nil || before.Go.Version == after.Go.Version {
		return advice, nil
	}
	raised := "go.mod now asks for Go " + after.Go.Version + " instead of " + before.Go.Version + "."
	return append(advice, raised, change.Listing("So change these places:", migrate.OldToolchains(p.files.Dir, after))), nil
}

func (p probe) draftedGoMod() (*modfile.File, error) {
	text, err := p.files.Read("go.mod")
	if err != nil {
		return nil, err
	}
	return modfile.ParseLax("go.mod", text, nil)
}
