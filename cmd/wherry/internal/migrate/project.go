// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// project is the user's module.
type project struct {
	dir       string // absolute
	mod       *modfile.File
	workspace *workspace // nil if it is in none
	out       io.Writer
	todo      []string // what is left to the user

	// alwaysTidy is whether go.mod is tidied even if its Wherry stays the same.
	alwaysTidy bool
	// checkpoint, if set, records the changes so far for Undo.
	checkpoint func() error
}

func open(ctx context.Context, out io.Writer, dir string) (*project, error) {
	if dir == "" {
		return nil, errors.New("DIR is missing: give the folder of your operator, such as ../my-operator")
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	p := &project{dir: abs, out: out}
	if !exists(p.path("go.mod")) {
		if exists(p.path("go.work")) {
			return nil, fmt.Errorf("%s is a workspace: give the folder of one of the modules in its go.work", dir)
		}
		return nil, fmt.Errorf("%s is not the folder of a Go module: give the one with go.mod", dir)
	}
	if p.mod, err = readMod(p.path("go.mod")); err != nil {
		return nil, err
	}
	p.workspace, err = findWorkspace(ctx, abs)
	return p, err
}

// bareFolder matches a line that the first make migrate wrote for a checkout inside the project: its folder lacks "./".
var bareFolder = regexp.MustCompile(`(?m)((?:sigs\.k8s\.io/controller-runtime|` + regexp.QuoteMeta(origin.Root) +
	`(?:/test)?) => )(?:(")([^"]+")|(\S+))(\r?)$`)

func readMod(name string) (*modfile.File, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	mod, err := modfile.Parse(name, text, nil)
	if err != nil {
		if repaired, err := modfile.Parse(name, bareFolder.ReplaceAll(text, []byte("$1$2./$3$4$5")), nil); err == nil {
			return repaired, nil
		}
	}
	return mod, err
}

func writeMod(name string, mod *modfile.File) error {
	mod.Cleanup()
	return draft.Overwrite(name, modfile.Format(mod.Syntax))
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func (p *project) path(name string) string { return filepath.Join(p.dir, name) }

func (p *project) say(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, format+"\n", args...) // a closed output is no reason to stop halfway
}

func (p *project) list(todo []string) {
	if len(todo) > 0 {
		p.say("\nTo do:")
	}
	for _, line := range todo {
		p.say("- %s", line)
	}
}

// tidy writes go.mod and runs go mod tidy.
func (p *project) tidy(ctx context.Context) error {
	if p.workspace != nil { // tidy does not see its other modules
		return p.update(ctx, "mod", "tidy", "-e")
	}
	return p.update(ctx, "mod", "tidy")
}

// complete writes go.mod and adds what it and go.sum lack. Unlike tidy, it keeps requirements that no code uses yet.
func (p *project) complete(ctx context.Context) error {
	return p.update(ctx, "list", "-mod=mod", "-buildvcs=false", "-e", "all")
}

func (p *project) update(ctx context.Context, args ...string) (err error) {
	if err := writeMod(p.path("go.mod"), p.mod); err != nil {
		return err
	}
	if p.checkpoint != nil { // downloads take minutes, in which the process may be killed
		if err := p.checkpoint(); err != nil {
			return err
		}
	}
	if _, err := tool.Run(ctx, p.dir, "go", args...); err != nil {
		return explainRemoved(p, err)
	}
	p.mod, err = readMod(p.path("go.mod"))
	return err
}

// goInWorkspace runs the go command as the user does: in the workspace, if there is one.
func (p *project) goInWorkspace(ctx context.Context, args ...string) error {
	cmd := tool.Command(ctx, p.dir, "go", args...)
	if p.workspace != nil {
		cmd.Env = append(cmd.Env, "GOWORK="+p.workspace.name)
	}
	_, err := tool.Output(cmd)
	return err
}

// atomically runs change. If that fails, it puts back the files of the module, and of the others. change must replace the vendor
// folder last.
func (p *project) atomically(change func() error, others ...*project) error {
	var names []string
	for _, m := range append([]*project{p}, others...) {
		names = append(names, m.path("go.mod"), m.path("go.sum"), m.path("go.mod"+kept), m.path("go.sum"+kept), m.path(recordFile))
	}
	if p.workspace != nil {
		names = append(names, p.workspace.name, p.workspace.name+".sum")
	}
	before := make([][]byte, len(names))
	for i, name := range names {
		var err error
		if before[i], err = content(name); err != nil {
			return err
		}
	}
	failure := change()
	if failure == nil {
		return nil
	}
	for i, name := range names {
		if err := setContent(name, before[i]); err != nil { // the copies come later in the list, and stay
			return errors.Join(failure, fmt.Errorf("restore %s: %w\nCorrect that, then repeat the command, "+
				"or restore go.mod and go.sum from version control", name, err))
		}
	}
	return fmt.Errorf("nothing was changed: %w", failure)
}

// content returns nil for a file that does not exist.
func content(name string) ([]byte, error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// setContent removes the file if text is nil.
func setContent(name string, text []byte) error {
	if has, err := content(name); err != nil || bytes.Equal(has, text) && (has == nil) == (text == nil) {
		return err
	}
	if text == nil {
		return os.Remove(name)
	}
	return draft.Overwrite(name, text)
}

func copyContent(from, to string) error {
	text, err := content(from)
	if err != nil {
		return err
	}
	return setContent(to, text)
}
