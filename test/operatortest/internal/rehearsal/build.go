// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// executable is a build of the operator.
type executable struct {
	file  string          // in the project. It stays there, so that it is linked only after a change.
	added []missing.Group // to the scheme of the project's code
}

// building lets parallel tests share one program.
var building sync.Mutex

// added has the groups that the scheme of a project lacks, by its folder. So only the first test pays for finding each.
var added = struct {
	sync.Mutex
	groups map[string][]missing.Group
}{groups: map[string][]missing.Group{}}

func addedGroups(dir string) []missing.Group {
	added.Lock()
	defer added.Unlock()
	return slices.Clone(added.groups[dir])
}

// build compiles ./cmd, with the groups that its scheme is known to lack. The project's code does not change.
func (r *Rehearsal) build(ctx context.Context) error {
	building.Lock()
	defer building.Unlock()
	p, args := executable{"manager", addedGroups(r.options.Dir)}, []string{"build", "-buildvcs=false"}
	if len(p.added) > 0 {
		overlay, err := r.writeOverlay(p.added)
		if err != nil {
			return err
		}
		p.file, args = "manager-with-groups", append(args, "-overlay", overlay)
	} else if r.options.Coverage.Mode != "" { // with an overlay the test fails anyway
		flags, err := r.coverageFlags(ctx)
		if err != nil {
			return err
		}
		p.file, args = "manager-with-coverage", append(args, flags...)
	}
	if p.file = filepath.Join("bin", p.file); runtime.GOOS == "windows" {
		p.file += ".exe"
	}
	if _, err := output(ctx, r.options.Dir, "go", append(args, "-o", p.file, "./cmd")...); err != nil {
		return explainBuild(err, p)
	}
	r.executable = p
	// go test reuses a result until something changes in a folder that the test process itself has read.
	return fs.WalkDir(os.DirFS(filepath.Clean(r.options.Dir)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && name != "." && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		return nil
	})
}

func explainBuild(err error, p executable) error {
	switch {
	case len(p.added) > 0:
		return fmt.Errorf("more may be missing, because the operator cannot be built with the groups that its scheme lacks: %w", err)
	case strings.Contains(err.Error(), "DeepCopy"):
		return fmt.Errorf("a type lacks its deepcopy methods: run make generate\n%w", err)
	}
	return err
}

// writeOverlay returns a file for go build -overlay, which gives package main a file that adds groups to its variable scheme.
func (r *Rehearsal) writeOverlay(groups []missing.Group) (string, error) {
	var imports, calls strings.Builder
	for i, g := range groups {
		fmt.Fprintf(&imports, "import addedGroup%d %q\n", i, g.Path)
		fmt.Fprintf(&calls, "if err := addedGroup%d.%s(scheme); err != nil { panic(err) }\n", i, g.Function)
	}
	code, overlay := filepath.Join(r.temp, "groups.go"), filepath.Join(r.temp, "overlay.json")
	text, err := json.Marshal(struct{ Replace map[string]string }{map[string]string{filepath.Join("cmd", "added_groups.go"): code}})
	return overlay, errors.Join(err, os.WriteFile(overlay, text, 0o600),
		os.WriteFile(code, fmt.Appendf(nil, "package main\n%sfunc init() {\n%s}\n", &imports, &calls), 0o600))
}

// noteTypes has later builds add the packages of the types that the operator has lacked. It fails if that would not help.
func (r *Rehearsal) noteTypes(ctx context.Context) error {
	var errs []error
	for _, t := range r.log.takeTypes() {
		errs = append(errs, r.noteType(ctx, t))
	}
	return errors.Join(errs...)
}

func (r *Rehearsal) noteType(ctx context.Context, t goType) error {
	unregistered := fmt.Errorf("the type %s of %s is not in the scheme, although its package is added: "+
		"register the type in its package's SchemeBuilder, and pass the scheme to each manager and client", t.name, t.path)
	isOfType := func(g missing.Group) bool { return g.Path == t.path }
	if slices.ContainsFunc(r.executable.added, isOfType) {
		return unregistered
	}
	function, err := r.schemeFunction(ctx, t)
	if err != nil {
		return err
	}
	dir := r.options.Dir
	added.Lock()
	defer added.Unlock()
	if slices.ContainsFunc(added.groups[dir], isOfType) {
		return nil
	}
	group, isNew := missing.Read(dir).Group(t.path, function, added.groups[dir])
	if !isNew {
		return unregistered
	}
	added.groups[dir] = append(added.groups[dir], group)
	return nil
}

// schemeFunction returns the name by which the package of a type adds its types to a scheme.
func (r *Rehearsal) schemeFunction(ctx context.Context, t goType) (string, error) {
	if strings.HasPrefix(t.path, "k8s.io/api/") {
		return "AddToScheme", nil
	}
	for _, function := range []string{"AddToScheme", "Install", "SchemeBuilder.AddToScheme"} {
		symbol, _, _ := strings.Cut(function, ".")
		if _, err := output(ctx, r.options.Dir, "go", "doc", "-c", t.path, symbol); err == nil {
			return function, nil
		}
	}
	return "", fmt.Errorf("the type %s of %s is not in the scheme, and its package has no AddToScheme: add it in cmd/main.go with scheme.AddKnownTypes", t.name, t.path)
}
