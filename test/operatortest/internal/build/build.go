// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"github.com/wherry-dev/wherry/internal/testbuild"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// A Builder compiles the operator of one project. Only MissingGroups is safe for concurrent use.
type Builder struct {
	project    *project.Project
	tempDir    string
	coverage   Coverage
	executable executable // the latest build
}

// New returns a Builder that keeps its files in tempDir. The zero Coverage turns coverage off.
func New(p *project.Project, tempDir string, coverage Coverage) *Builder {
	return &Builder{project: p, tempDir: tempDir, coverage: coverage}
}

// File returns the path of the latest binary, which may be relative to the project.
func (b *Builder) File() string { return b.executable.file }

// IsStale reports whether the operator needs a rebuild, because its scheme has been found to lack
// more API groups since the latest build.
func (b *Builder) IsStale() bool { return len(b.MissingGroups()) > len(b.executable.added) }

// An executable is a build of the operator.
type executable struct {
	// file is the binary's path, relative to the project. It is kept in the project's bin directory so
	// that go build relinks it only after a change. A migrated project may ship the contents of that
	// directory, so its binary gets an absolute path in the temporary directory instead.
	file string

	// added holds the API groups that this build adds to the project's own scheme.
	added []missing.Group
}

// buildMu serializes builds, so that parallel tests can share one binary.
var buildMu sync.Mutex

// mainPackage returns the operator's main package as an argument for the go command.
func (b *Builder) mainPackage() string { return "./" + path.Dir(b.project.Layout.MainFile()) }

// Build compiles the operator with the tag of package testbuild. Groups that the scheme is known to
// lack are added through an overlay, so the project's source files do not change.
func (b *Builder) Build(ctx context.Context) error {
	buildMu.Lock()
	defer buildMu.Unlock()

	// Leave bin/manager to make build, because a binary with the tag cannot run by itself.
	exe, args := executable{"manager-local", b.MissingGroups()}, []string{"build", "-buildvcs=false"}
	if len(exe.added) > 0 {
		overlay, err := b.writeOverlay(exe.added)
		if err != nil {
			return err
		}
		exe.file, args = "manager-with-groups", append(args, "-overlay", overlay)
	} else if b.coverage.Mode != "" {
		// A build with an overlay needs no coverage, because a missing group fails the test.
		flags, err := b.coverageFlags(ctx)
		if err != nil {
			return err
		}
		exe.file, args = "manager-with-coverage", append(args, flags...)
	}

	tags, err := testBuildFlag(ctx, b.project.Dir)
	if err != nil {
		return err
	}
	binDir := "bin"
	if b.project.Layout.IsMigrated {
		binDir = b.tempDir
	}
	exe.file = filepath.Join(binDir, exe.file)
	if runtime.GOOS == "windows" {
		exe.file += ".exe"
	}

	if _, err := process.Output(ctx, b.project.Dir, "go", append(args, tags, "-o", exe.file, b.mainPackage())...); err != nil {
		return explainBuild(err, exe)
	}
	b.executable = exe

	// Walk the project so that any change to it invalidates go test's cached result. That cache tracks
	// only what the test process itself reads, not what go build reads.
	return fs.WalkDir(os.DirFS(filepath.Clean(b.project.Dir)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && name != "." && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		return nil
	})
}

// explainBuild adds advice to a build error whose likely cause is known.
func explainBuild(err error, exe executable) error {
	switch {
	case len(exe.added) > 0:
		return fmt.Errorf("cannot build the operator with the missing API groups, so the list may be incomplete: %w", err)
	case strings.Contains(err.Error(), "DeepCopy"):
		return fmt.Errorf("a type is missing its DeepCopy methods: run make generate\n%w", err)
	}
	return err
}

// testBuildFlag returns the go build flag that adds the tag of package testbuild. It repeats the
// tags from GOFLAGS, because the flag overrides them.
func testBuildFlag(ctx context.Context, dir string) (string, error) {
	const format = `{{range context.BuildTags}}{{.}},{{end}}`
	ownTags, err := process.Output(ctx, dir, "go", "list", "-buildvcs=false", "-f", format, "errors")
	return "-tags=" + strings.TrimSpace(string(ownTags)) + testbuild.Tag, err
}
