// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/compiler"
)

// tellEvery is how often a download says how far it is.
const tellEvery = 5 * time.Second

// ldflagsFile lies beside the program's source and holds, on one line, the
// linker flags that stamp the version of Kubernetes it is built of, which
// clients such as kubectl parse.
const ldflagsFile = "LDFLAGS"

// thisMachine is the setting of compile for a program that runs here.
var thisMachine = []string{
	"GOOS=" + runtime.GOOS,
	"GOARCH=" + runtime.GOARCH,
	"GOFLAGS=-buildvcs=false " + compiler.QuickFlags(),
}

// compile runs go build in source and reports to progress. machine says
// what to build for, in variables of the go command. The environment is the
// caller's, less what would build for another machine, with other flags or other
// modules. These are set and not just left out, because go env -w may have set
// them too.
func compile(ctx context.Context, source, target string, machine []string, progress io.Writer) error {
	ldflags, err := os.ReadFile(filepath.Join(source, ldflagsFile))
	if err != nil {
		return fmt.Errorf("build the API server program: %w", err)
	}
	env := append(without("GOFLAGS", "GOOS", "GOARCH", "GOWORK"), "GOFLAGS=-buildvcs=false", "GOWORK=off")
	env = compiler.WithFewerCollections(append(env, machine...))

	var state buildState
	stopReports := state.reportTo(progress)
	defer stopReports()

	goCommand := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, "go", args...)
		cmd.Dir, cmd.Env = source, env
		return cmd
	}

	// This also downloads the modules.
	var uncached strings.Builder
	list := goCommand("list", "-deps", "-f={{if .Stale}}{{.ImportPath}}{{end}}", ".")
	list.Stdout = &uncached
	if err := runGo(ctx, list, &state); err != nil {
		return err
	}
	state.total.Store(int64(len(strings.Fields(uncached.String()))))

	build := goCommand("build", "-v", "-ldflags", strings.TrimSpace(string(ldflags)), "-o", target, ".")
	compiler.UseOneThreadEach(build)
	return runGo(ctx, build, &state)
}

// runGo runs a go command of the build. Its error ends with the command's last messages.
func runGo(ctx context.Context, cmd *exec.Cmd, state *buildState) error {
	said, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	var other []string
	if err = cmd.Start(); err == nil {
		other = follow(said, state)
		err = cmd.Wait()
	}
	if err != nil {
		if ctx.Err() != nil {
			return fmt.Errorf("build the API server program: %w", context.Cause(ctx))
		}
		return fmt.Errorf("build the API server program in %s: %w\n%s", cmd.Dir, err, strings.Join(other, "\n"))
	}
	return nil
}

// keep is how many of the compiler's last words an error repeats.
const keep = 40

// longestLine bounds a line of the compiler's.
const longestLine = 1 << 20

// follow counts the packages in the output of go build -v until it ends, and returns
// the last of its other lines.
func follow(said io.Reader, state *buildState) (other []string) {
	lines := bufio.NewScanner(said)
	lines.Buffer(nil, longestLine)
	for lines.Scan() {
		line := lines.Text()
		if !strings.ContainsAny(line, " \t") {
			state.begun.Add(1)
		} else if !strings.HasPrefix(line, "go: downloading ") {
			if other = append(other, line); len(other) > keep {
				other = other[1:]
			}
		}
	}
	return other
}
