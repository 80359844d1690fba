// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build linux || darwin

package migrate

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// limitVariable makes the test binary run one command instead of the tests, with this limit on the
// size of the files that it writes. Such a limit applies to a whole process, so it needs a child.
const limitVariable = "WHERRY_TEST_FILE_SIZE"

func TestMain(m *testing.M) {
	limit, err := strconv.ParseUint(os.Getenv(limitVariable), 10, 64)
	if err != nil { // the variable is not set
		os.Exit(m.Run())
	}

	verb, checkout, dir := os.Args[1], os.Args[2], os.Args[3]
	if err := runLimited(limit, verb, origin.Origin{Checkout: checkout}, dir); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// runLimited limits the file size of this process, and then runs the command that verb names.
func runLimited(limit uint64, verb string, to origin.Origin, dir string) error {
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: limit, Max: limit}); err != nil {
		return err
	}

	ctx, out := context.Background(), exitBeforeCompiling{}
	switch verb {
	case "pin":
		return Pin(ctx, out, to, dir)
	case "upgrade":
		return Upgrade(ctx, out, to, dir, noVersion)
	case "undo":
		return Undo(ctx, out, dir)
	}
	return Run(ctx, out, to, dir)
}

// exitBeforeCompiling is a writer for a command's output. It ends the process successfully once the
// command has written all its files, because the compiler would exceed the limit.
type exitBeforeCompiling struct{}

func (exitBeforeCompiling) Write(line []byte) (int, error) {
	if bytes.HasPrefix(line, []byte("Compiling")) {
		os.Exit(0)
	}
	return len(line), nil
}

// Whichever write fails, as on a full disk, each command leaves the project as it was.
func TestFailingWritesChangeNothing(t *testing.T) {
	setUpProxy(t)
	previous, target := newCheckout(t, t.TempDir()), newCheckout(t, t.TempDir())
	mustMigrate(t, target, newOperator(t, t.TempDir())) // fills the module cache, without a limit

	migrated := func(t *testing.T, dir string) string {
		mustMigrate(t, previous, newOperator(t, dir))
		return dir
	}
	migratedAndEdited := func(t *testing.T, dir string) string {
		runGo(t, migrated(t, dir), "mod edit -exclude example.com/unused@v1.0.0")
		return dir
	}
	withLongGoWork := func(t *testing.T, dir string) string { // go.work is the last file to fit
		newPlainModule(t, dir)
		padding := "// " + strings.Repeat("long ", 300) + "\n"
		return writeFiles(t, dir, files{"go.work": "go 1.24.0\nuse .\n" + padding})
	}
	withLongGoSum := func(t *testing.T, dir string) string { // the go command is the first to fail
		writeFiles(t, dir, files{"more.go": `package main; import (_ "example.com/mine"; _ "example.com/old")`})
		return newPlainModule(t, dir)
	}

	tests := map[string]struct {
		verb  string
		setUp func(t *testing.T, dir string) string
	}{
		"pin":                {verb: "pin", setUp: newPlainModule},
		"pin in a workspace": {verb: "pin", setUp: withLongGoWork},
		"pin, long go.sum":   {verb: "pin", setUp: withLongGoSum},
		"pin again":          {verb: "pin", setUp: migrated},
		"migrate":            {verb: "migrate", setUp: newOperator},
		"upgrade":            {verb: "upgrade", setUp: migrated},
		"undo":               {verb: "undo", setUp: migrated},
		"undo after an edit": {verb: "undo", setUp: migratedAndEdited},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := tc.setUp(t, t.TempDir())
			raiseLimitUntilDone(t, tc.verb, target, dir)
		})
	}
}

// raiseLimitUntilDone repeats a command with a growing limit on file sizes, so that later and later
// writes fail. Each failure must leave dir unchanged, and the command must succeed in the end.
func raiseLimitUntilDone(t *testing.T, verb string, target origin.Origin, dir string) {
	const step, maxLimit = 150, 5000 // bytes
	before, buildCache := readFiles(t, dir), t.TempDir()
	for limit := 0; limit < maxLimit && !t.Failed(); limit += step {
		cmd := exec.CommandContext(t.Context(), os.Args[0], verb, target.Checkout, dir)
		cmd.Env = append(os.Environ(),
			fmt.Sprint(limitVariable, "=", limit),
			"GOCACHE="+buildCache,
			"GODEBUG=goindex=0", // so that the go command writes nothing before go.mod and go.sum
		)

		output, err := cmd.CombinedOutput()

		t.Logf("with at most %d bytes: %s", limit, output)
		if err == nil && limit > 0 { // a success with 0 would mean that the limit has no effect
			runGo(t, dir, "list -deps") // fails if go.mod or go.sum is incomplete
			return
		}
		wantContains(t, string(output), "nothing was changed", "file too large")
		wantUnchanged(t, dir, before)
	}
	t.Error("the command never succeeded")
}

// If go.mod and go.sum are symbolic links, the commands write their targets and keep the modes.
func TestLinksAndModesStay(t *testing.T) {
	setUpProxy(t)
	dir, elsewhere := newOperator(t, t.TempDir()), t.TempDir()
	names := []string{"go.mod", "go.sum"}
	for _, name := range names {
		link, target := filepath.Join(dir, name), filepath.Join(elsewhere, name)
		must(t, os.Rename(link, target))
		must(t, os.Chmod(target, 0o660))
		must(t, os.Symlink(target, link))
	}
	before := readFiles(t, elsewhere)

	mustMigrate(t, newCheckout(t, t.TempDir()), dir)
	wantContains(t, readGoMod(t, elsewhere), origin.Root)

	must(t, Undo(t.Context(), io.Discard, dir))
	wantUnchanged(t, elsewhere, before)

	for _, name := range names {
		target, err := os.Readlink(filepath.Join(dir, name))
		must(t, err)
		info, err := os.Stat(target)
		must(t, err)
		if info.Mode() != 0o660 {
			t.Errorf("%s has the mode %o, want 660", name, info.Mode())
		}
	}
}
