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

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/inspect"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold/templates"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// probeFolder is the virtual directory that holds the probe's source. It exists only in an -overlay
// file, so nothing is written into the project.
const probeFolder = "./internal/wherryprobe"

// A probe finds out which kinds a third-party Go package defines, and in which API group and
// version. To do so, it builds and runs a small program, templates/probe.go.txt, that imports the
// package and prints the kinds that it registers. The build uses temporary copies of go.mod and
// go.sum, so the project on disk stays unchanged.
type probe struct {
	files   *draft.Draft
	tempDir string
	pkg     string // the import path of the package
	query   string // pkg, followed by @VERSION if hasVersion is set
	// hasVersion is set if the user has chosen a version of the package's module.
	hasVersion bool

	// workspace is the project's workspace, whether or not pkg comes from it.
	workspace tool.Workspace
	// fromWorkspace is set if pkg belongs to a module in that workspace, in which case go.mod and
	// go.sum need no change.
	fromWorkspace bool
}

// probed is the result of a probe.
type probed struct {
	kinds  []schema.GroupVersionKind
	module string   // describes the package's module, with its version and date
	advice []string // what has changed in go.mod
}

// probePackage downloads the module of the package that query names, and returns the kinds in that
// package. It updates go.mod and go.sum in the draft.
func probePackage(ctx context.Context, progress io.Writer, files *draft.Draft, query string) (result probed, err error) {
	pkg, _, hasVersion := strings.Cut(query, "@")
	err = module.CheckImportPath(pkg)
	if err != nil {
		return result, fmt.Errorf("--package %q is not an import path: %w", pkg, errors.Unwrap(err))
	}

	_, _ = fmt.Fprintf(progress, "Downloading and compiling %s.\n", query)
	ctx, cancel := context.WithTimeout(ctx, change.ToolTimeout)
	defer cancel()

	tempDir, err := os.MkdirTemp("", "wherry-probe")
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tempDir)) }()

	p := probe{files: files, tempDir: tempDir, pkg: pkg, query: query, hasVersion: hasVersion}
	p.workspace = tool.FindWorkspace(ctx, files.Dir)
	if p.workspace.InUse && !hasVersion {
		// An error means that the package still has to be downloaded.
		isMain, _ := tool.RunInWorkspace(ctx, files.Dir, "go", "list", "-find", "-f", "{{.Module.Main}}", pkg)
		p.fromWorkspace = isMain == "true"
	}
	return p.run(ctx)
}

func (p probe) run(ctx context.Context) (result probed, err error) {
	err = p.write()
	if err != nil {
		return result, err
	}

	result.module, err = p.download(ctx)
	if err != nil {
		return result, fmt.Errorf("cannot download package %s: pass the import path of the package that defines the type, "+
			"such as MODULE/api/v1, or choose a version of its module with @VERSION\n%w", p.query, err)
	}

	output, err := p.runProgram(ctx)
	if err != nil {
		return result, fmt.Errorf("the package %s in %s must compile with this project's modules, and export AddToScheme; "+
			"choose another version with @VERSION\n%w", p.pkg, result.module, err)
	}

	for line := range strings.Lines(output) {
		var gvk schema.GroupVersionKind
		_, err := fmt.Sscanf(line, "%q %s %s", &gvk.Group, &gvk.Version, &gvk.Kind)
		if err == nil { // skip lines that the package itself has printed
			result.kinds = append(result.kinds, gvk)
		}
	}

	goModAdvice, err := p.keepModules()
	versionAdvice := "The kind comes from " + result.module + "."
	if !p.hasVersion && !p.fromWorkspace {
		versionAdvice += " If you want another version, run: go get " + p.pkg + "@VERSION"
	}
	result.advice = append([]string{versionAdvice}, goModAdvice...)
	return result, err
}

// write fills the temporary directory with the probe's source, the -overlay file, and copies of
// go.mod and go.sum.
func (p probe) write() error {
	program, programErr := templates.Files.ReadFile("probe.go.txt")
	overlay, overlayErr := json.Marshal(map[string]map[string]string{
		"Replace": {probeFolder + "/main.go": filepath.Join(p.tempDir, "main.go")},
	})
	mod, modErr := p.files.Read("go.mod")
	sum, _ := p.files.Read("go.sum") // go mod tidy recreates a missing go.sum
	errs := []error{programErr, overlayErr, modErr}

	program = bytes.ReplaceAll(program, []byte("PACKAGE"), []byte(p.pkg))
	for name, text := range map[string][]byte{"main.go": program, "overlay.json": overlay, "go.mod": mod, "go.sum": sum} {
		errs = append(errs, os.WriteFile(filepath.Join(p.tempDir, name), text, 0o600))
	}
	return errors.Join(errs...)
}

// runProgram builds and runs the probe's source, and returns what it prints.
func (p probe) runProgram(ctx context.Context) (string, error) {
	if !p.fromWorkspace {
		return p.goInModule(ctx, []string{"run", "-mod=mod"}, probeFolder)
	}

	// A workspace allows neither -mod=mod nor -modfile.
	output, err := tool.RunInWorkspace(ctx, p.files.Dir, "go", "run", p.overlayFlag(), probeFolder)
	if err != nil {
		return "", withoutCommandLine(err)
	}
	return output, nil
}

// goInModule runs the go command outside of any workspace, with the overlay and the copy of go.mod.
// verb is the subcommand with its flags.
func (p probe) goInModule(ctx context.Context, verb []string, args ...string) (string, error) {
	flags := []string{"-modfile=" + filepath.Join(p.tempDir, "go.mod"), p.overlayFlag()}
	output, err := tool.Run(ctx, p.files.Dir, "go", slices.Concat(verb, flags, args)...)
	if err != nil {
		return "", withoutCommandLine(err)
	}
	return output, nil
}

// overlayFlag returns the flag that makes the go command see the probe's source in probeFolder.
func (p probe) overlayFlag() string { return "-overlay=" + filepath.Join(p.tempDir, "overlay.json") }

// withoutCommandLine strips the first line from a go command's error, unless it is the only line.
// That line repeats the command, which is cluttered with temporary paths.
func withoutCommandLine(err error) error {
	_, stderr, _ := strings.Cut(err.Error(), "\n")
	return errors.New(cmp.Or(stderr, err.Error()))
}

// download adds the package's module to the copy of go.mod, and returns a description of the
// module.
func (p probe) download(ctx context.Context) (string, error) {
	if p.fromWorkspace {
		return "a module of " + p.workspace.File, nil
	}

	// Run go get only for an explicit version. Otherwise, it would upgrade a module that the project
	// already requires.
	if p.hasVersion {
		_, err := p.goInModule(ctx, []string{"get"}, p.query)
		if err != nil {
			return "", err
		}
	}

	// Add the missing requirements. In a workspace, use go list instead of go mod tidy, which would
	// look for the workspace's other modules on the network.
	verb, args := []string{"mod", "tidy"}, []string(nil)
	if p.workspace.InUse {
		verb, args = []string{"list", "-mod=mod", "-deps"}, []string{probeFolder}
	}
	_, err := p.goInModule(ctx, verb, args...)
	if err != nil {
		return "", err
	}

	// This prints, for example, "example.com/m v1.2.0 of March 2026".
	const moduleFormat = `{{with .Module}}{{.Path}}{{with .Replace}} => {{.Path}}{{end}}{{with or .Replace .}}` +
		`{{with .Version}} {{.}}{{end}}{{with .Time}} of {{.Format "January 2006"}}{{end}}{{end}}{{end}}`
	return p.goInModule(ctx, []string{"list", "-e", "-mod=mod"}, "-f", moduleFormat, p.pkg)
}

// keepModules writes the updated copies of go.mod and go.sum into the draft. The advice lists the
// direct requirements whose versions have changed, and any change of the Go version.
func (p probe) keepModules() (advice []string, err error) {
	oldMod, err := p.draftedGoMod()
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(p.tempDir, name))
		if err != nil {
			return nil, err
		}
		p.files.Write(name, text)
	}
	newMod, err := p.draftedGoMod()
	if err != nil {
		return nil, err
	}

	var changes []string
	for _, r := range oldMod.Require {
		if newVersion := origin.Required(newMod, r.Mod.Path); !r.Indirect && newVersion != "" && newVersion != r.Mod.Version {
			changes = append(changes, r.Mod.Path+" "+r.Mod.Version+" => "+newVersion)
		}
	}
	advice = []string{change.Listing("These requirements in go.mod have changed:", changes)}

	if oldMod.Go == nil || newMod.Go == nil || oldMod.Go.Version == newMod.Go.Version {
		return advice, nil
	}
	goAdvice := "go.mod now requires Go " + newMod.Go.Version + " instead of " + oldMod.Go.Version + "."
	return append(advice, goAdvice, change.Listing("Update the Go version here too:", inspect.OldToolchains(p.files.Dir, newMod))), nil
}

func (p probe) draftedGoMod() (*modfile.File, error) {
	text, err := p.files.Read("go.mod")
	if err != nil {
		return nil, err
	}
	return modfile.ParseLax("go.mod", text, nil)
}
