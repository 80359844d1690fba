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
	"os/exec"
	"path/filepath"

	"github.com/rogpeppe/go-internal/diff"
	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// A project is the user's Go module that a command operates on.
type project struct {
	dir       string        // absolute
	mod       *modfile.File // the parsed go.mod, which update writes back
	workspace *workspace    // nil if the module is not in a workspace
	out       io.Writer     // receives messages for the user
	todo      []string      // what the user has to do by hand, printed at the end

	// knownModText is go.mod as this command last read or wrote it, or nil if that is unknown.
	knownModText []byte
	// recorder tracks the changes to go.mod for Undo. It is nil unless useRecorded has been called. If
	// it is set, update saves the changes so far before each run of the go command.
	recorder *recorder
}

// open reads the module in dir, and its workspace if it has one.
func open(ctx context.Context, out io.Writer, dir string) (*project, error) {
	if dir == "" {
		return nil, errors.New("DIR is missing: pass the directory of your operator, such as ../my-operator")
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	p := &project{dir: abs, out: out}
	if !exists(p.path("go.mod")) {
		if exists(p.path("go.work")) {
			return nil, fmt.Errorf("%s is a workspace: pass the directory of one of the modules in its go.work", dir)
		}
		return nil, fmt.Errorf("%s is not the root of a Go module: pass the directory that contains go.mod", dir)
	}

	if err := p.loadMod(); err != nil {
		return nil, err
	}
	p.workspace, err = findWorkspace(ctx, abs)
	return p, err
}

// loadMod reads go.mod into p.mod.
func (p *project) loadMod() (err error) {
	p.rememberModText()
	p.mod, err = readMod(p.path("go.mod"))
	return err
}

func (p *project) rememberModText() {
	p.knownModText, _ = content(p.path("go.mod")) // readMod and atomically report an unreadable file
}

// printOverwrittenEdits prints any changes to go.mod since this command last read or wrote it. Call
// it before overwriting the file, because the user may have saved an edit during a long download.
func (p *project) printOverwrittenEdits() {
	known := p.knownModText
	p.rememberModText()
	if known == nil || bytes.Equal(known, p.knownModText) {
		return
	}

	// The change can also come from a go command that has failed halfway.
	p.say("Warning: %s changed while this command ran, and is being overwritten. If these edits are yours, make them again:\n%s",
		p.path("go.mod"), diff.Diff("before", known, "after", p.knownModText))
}

// readMod parses a go.mod file.
func readMod(name string) (*modfile.File, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return modfile.Parse(name, text, nil)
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

// say prints a line for the user.
func (p *project) say(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, format+"\n", args...) // a closed output is no reason to stop halfway
}

func (p *project) printTodo(todo []string) {
	if len(todo) > 0 {
		p.say("\nTo do:")
	}
	for _, line := range todo {
		p.say("- %s", line)
	}
}

// tidy writes go.mod and runs go mod tidy.
func (p *project) tidy(ctx context.Context) error {
	if p.workspace != nil {
		// tidy ignores go.work, so it may not find the packages of the other modules. -e makes it
		// continue despite such errors.
		return p.update(ctx, "mod", "tidy", "-e")
	}
	return p.update(ctx, "mod", "tidy")
}

// complete writes go.mod, and lets the go command add any missing requirements and checksums.
// Unlike tidy, it keeps requirements that no code uses yet.
func (p *project) complete(ctx context.Context) error {
	return p.update(ctx, "list", "-mod=mod", "-buildvcs=false", "-e", "all")
}

// update writes p.mod to go.mod, runs the go command with args outside of any workspace, and reads
// the resulting go.mod back into p.mod.
func (p *project) update(ctx context.Context, args ...string) error {
	p.printOverwrittenEdits()
	if err := writeMod(p.path("go.mod"), p.mod); err != nil {
		return err
	}
	p.rememberModText()

	// Record the changes first, because the process may be killed during minutes of downloads.
	if p.recorder != nil {
		if err := p.recorder.save(); err != nil {
			return err
		}
	}

	if _, err := tool.Run(ctx, p.dir, "go", args...); err != nil {
		return explainRemoved(p, err)
	}
	return p.loadMod()
}

// goCommand returns a go command that runs as the user's does: in the workspace, if there is one.
func (p *project) goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := tool.Command(ctx, p.dir, "go", args...)
	if p.workspace != nil {
		cmd.Env = append(cmd.Env, "GOWORK="+p.workspace.name)
	}
	return cmd
}

// goInWorkspace runs a goCommand.
func (p *project) goInWorkspace(ctx context.Context, args ...string) error {
	_, err := tool.Output(p.goCommand(ctx, args...))
	return err
}

// atomically calls change, and rolls the module files back if it fails. It restores go.mod, go.sum,
// their backups and the undo record, both in p and in the other projects, as well as go.work and
// go.work.sum.
//
// It cannot restore the vendor directory, so change must replace that directory as its last step.
func (p *project) atomically(change func() error, others ...*project) error {
	modules := append([]*project{p}, others...)
	var names []string
	for _, m := range modules {
		names = append(names, m.path("go.mod"), m.path("go.sum"),
			m.path("go.mod"+backupSuffix), m.path("go.sum"+backupSuffix), m.path(recordFile))
	}
	if p.workspace != nil {
		names = append(names, p.workspace.name, p.workspace.name+".sum")
	}

	originals := make([][]byte, len(names))
	for i, name := range names {
		var err error
		if originals[i], err = content(name); err != nil {
			return err
		}
	}

	changeErr := change()
	if changeErr == nil {
		return nil
	}

	for _, m := range modules {
		m.printOverwrittenEdits()
	}
	for i, name := range names {
		if err := setContent(name, originals[i]); err != nil {
			// Stop at the first error. If go.mod or go.sum cannot be restored, the user still needs their
			// backups, which come later in names and could otherwise be deleted.
			return errors.Join(changeErr, fmt.Errorf("restore %s: %w\nFix the problem and repeat the command, "+
				"or restore go.mod and go.sum from version control", name, err))
		}
	}
	return fmt.Errorf("nothing was changed: %w", changeErr)
}

// content reads a file. It returns nil and no error if the file does not exist.
func content(name string) ([]byte, error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// setContent writes text to a file, or removes the file if text is nil. It does nothing if the file
// is already in that state.
func setContent(name string, text []byte) error {
	current, err := content(name)
	if err != nil {
		return err
	}

	// bytes.Equal alone would not distinguish a missing file (nil) from an empty one.
	doesExist, shouldExist := current != nil, text != nil
	if bytes.Equal(current, text) && doesExist == shouldExist {
		return nil
	}

	if text == nil {
		return os.Remove(name)
	}
	return draft.Overwrite(name, text)
}

// copyContent copies the file src to dst. If src does not exist, it removes dst.
func copyContent(src, dst string) error {
	text, err := content(src)
	if err != nil {
		return err
	}
	return setContent(dst, text)
}
