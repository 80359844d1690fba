// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestTutorial does what docs/tutorial.md says, and compares the output with the page.
func TestTutorial(t *testing.T) {
	if testing.Short() {
		t.Skip("building, running and testing a project takes a minute or more, and needs kubectl and helm")
	}

	// After the tutorial, run one more test of its webhook, which the page does not show.
	addTest := step{
		action: "file",
		file:   "internal/webhook/v1alpha1/older_test.go",
		text:   read(t, "testdata/tutorial/older_test.go"),
	}
	runTest := step{text: "go test -vet=off ./internal/webhook/v1alpha1\n", output: "ok ...\n"}
	noWarnings := step{text: "test -e bin/warnings.txt\n" +
		"if grep -v '^TestUpgradeFromTag is waiting for the first release' bin/warnings.txt; then exit 1; fi\n"}
	followPage(t, "docs/tutorial.md", addTest, runTest, noWarnings)
}

// A project from an earlier release can be upgraded, get a new API version, and be installed with
// namespaced Roles only. The commands and their expected output are in the Markdown file.
func TestSecondMonth(t *testing.T) {
	if testing.Short() {
		t.Skip("running a project in three states takes a minute or more, and needs kubectl")
	}
	followPage(t, "test/release/testdata/second-month.md")
}

// followPage executes the code blocks of a Markdown page and then extraSteps, in a new terminal.
// The type step describes the format. A failure names the line of the block.
func followPage(t *testing.T, page string, extraSteps ...step) {
	t.Parallel() // the steps often wait
	steps := parseSteps(t, read(t, filepath.Join(repoRoot(t), page)))
	term := newTerminal(t)
	defer term.stopBackground(t)

	for _, s := range append(steps, extraSteps...) {
		begun := time.Now()
		term.followStep(t, s)
		t.Logf("line %d took %.0f s: %s", s.line, time.Since(begun).Seconds(), strings.SplitN(s.text, "\n", 2)[0])
	}
}

// terminal simulates a user's shell session. Each command runs in a new shell, which first restores
// the session's state. One command, such as "make run", can run in the background.
type terminal struct {
	home  string // the initial directory, in which "wherry" is a link to this checkout
	env   []string
	state string // path of a script that restores the directory and variables of the last step

	background *exec.Cmd // nil if no background command runs
	log        string    // path of the background command's output
}

// newTerminal returns a terminal in a temporary directory. It is isolated from the developer's
// cluster, Helm settings and GOPATH, and from the make that runs the tests.
func newTerminal(t *testing.T) *terminal {
	home := t.TempDir()
	term := &terminal{home: home, state: filepath.Join(home, "state"), log: filepath.Join(home, "log")}
	write(t, term.state, "")
	// Unlike a copy, a link shares the build cache.
	must(t, os.Symlink(repoRoot(t), filepath.Join(home, "wherry")))

	notInherited := regexp.MustCompile(`^(HELM_|KUBECONFIG=|USE_EXISTING_CLUSTER=|MAKE|MFLAGS=)`)
	term.env = append(slices.DeleteFunc(os.Environ(), notInherited.MatchString),
		"PATH="+pathWithTools(t),
		"GOPATH="+filepath.Join(home, "go"),
		"GOBIN="+filepath.Join(home, "go", "bin"),
		"GOMODCACHE="+goEnv(t, "GOMODCACHE"),
		"KUBECONFIG="+filepath.Join(home, "none"),
		"KUBECACHEDIR="+filepath.Join(home, "kube"),
		"HELM_CACHE_HOME="+filepath.Join(home, "helm"),
		"HELM_CONFIG_HOME="+filepath.Join(home, "helm"),
		"HELM_DATA_HOME="+filepath.Join(home, "helm"))
	return term
}

// tryRun runs a script and returns its trimmed output. A cd or export in it has no lasting effect.
func (term *terminal) tryRun(t *testing.T, script string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	out, err := term.command(ctx, script).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// mustRun is like tryRun, but stops the test if the script fails.
func (term *terminal) mustRun(t *testing.T, script string) string {
	t.Helper()
	out, err := term.tryRun(t, script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// runAndKeepState runs a script that must succeed. Later commands inherit its directory and its
// exported variables.
func (term *terminal) runAndKeepState(t *testing.T, script string) {
	term.runStep(t, step{text: script + "\n"})
}

// lastLine returns the last line of trimmed output, such as a path that follows progress messages.
func lastLine(output string) string {
	return output[strings.LastIndex(output, "\n")+1:]
}

// followStep does what a code block of a page asks for.
func (term *terminal) followStep(t *testing.T, s step) {
	switch s.action {
	case "file":
		write(t, filepath.Join(term.workDir(t), s.file), s.text)
	case "edit":
		name := filepath.Join(term.workDir(t), s.file)
		write(t, name, replaceDeclarations(t, read(t, name), s.text))
	case "background":
		term.stopBackground(t)
		term.startBackground(t, s)
	case "remote":
		term.runRemote(t, s)
	default:
		term.runStep(t, s)
	}
}

// runRemote runs a step that needs the reader's own registry and cluster. It gets a registry on
// loopback, and a simulated cluster.
func (term *terminal) runRemote(t *testing.T, s step) {
	registry := term.startRegistry(t)
	// Another platform would compile client-go again. TestImageWithoutDocker covers two.
	term.env = append(term.env, "PLATFORMS=linux/"+runtime.GOARCH)

	script := filepath.Join(term.home, "remote")
	commands := strings.ReplaceAll(s.text, "registry.example.com", registry)
	write(t, script, "PATH='"+goWithSharedCache(t)+"':$PATH\n"+commands)
	s.text = "wherry cluster --storage memory -- sh -e '" + script + "'\n"
	s.output = strings.ReplaceAll(s.output, "registry.example.com", registry)
	term.runStep(t, s)
}

// goWithSharedCache returns a directory with a go command that ignores -trimpath and CGO_ENABLED.
// With those, make image would compile the standard library and client-go again.
// TestImageWithoutDocker builds with them, and TestOperatorsNeedNoCgo shows that an operator can.
func goWithSharedCache(t *testing.T) string {
	original, err := exec.LookPath("go")
	must(t, err)
	wrapper := filepath.Join(t.TempDir(), "go")
	write(t, wrapper, `#!/bin/sh
for argument; do
	shift
	[ "$argument" = -trimpath ] || set -- "$@" "$argument"
done
CGO_ENABLED=`+os.Getenv("CGO_ENABLED")+` exec '`+original+`' "$@"
`)
	must(t, os.Chmod(wrapper, 0o755))
	return filepath.Dir(wrapper)
}

// command returns a shell that sources the state file, which is its $0, and then runs script. When
// ctx ends, its whole process group gets SIGINT, as with Ctrl-C.
func (term *terminal) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-e", "-c", `. "$0"`+"\n"+script, term.state)
	cmd.Dir = term.home
	cmd.Env = term.env
	cmd.WaitDelay = time.Minute
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	return cmd
}

// workDir returns the terminal's current directory.
func (term *terminal) workDir(t *testing.T) string {
	out, err := term.command(t.Context(), "pwd").Output()
	must(t, err)
	return strings.TrimSpace(string(out))
}

// debugPage matches the address of the debug page, whose port differs in each run.
var debugPage = regexp.MustCompile(`http://127\.0\.0\.1:\d+/debug/controllers/`)

// runStep runs a shell block, checks its exit status and output, and saves the terminal's state. It
// retries a "repeat" step for up to a minute.
func (term *terminal) runStep(t *testing.T, s step) {
	const saveState = `export LAST_FOLDER="$PWD"; { export -p; echo 'cd "$LAST_FOLDER"'; } >"$0"`
	script := debugPage.ReplaceAllStringFunc(s.text, func(string) string {
		return debugPage.FindString(read(t, term.log)) // the address that the operator has printed
	})
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()

	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		out, err := term.command(ctx, script+saveState).CombinedOutput()
		failed, wantFailure := err != nil, s.action == "fails"
		if failed == wantFailure && s.matches(string(out)) {
			if testing.Verbose() {
				t.Logf("%s", out)
			}
			return
		}
		if s.action != "repeat" || time.Now().After(deadline) {
			t.Fatalf("line %d: %s\nended with error %v, and printed:\n%s\nThe page says:\n%s",
				s.line, s.text, err, out, s.output)
		}
	}
}

// startBackground runs a command in the background, and waits until it has printed what the page
// says.
func (term *terminal) startBackground(t *testing.T, s step) {
	log, err := os.Create(term.log)
	must(t, err)
	const ended = "the command has ended"
	term.background = term.command(t.Context(), "trap 'echo "+ended+"' EXIT; trap exit INT\n"+s.text)
	term.background.Stdout, term.background.Stderr = log, log
	must(t, term.background.Start())
	must(t, log.Close())

	deadline := time.Now().Add(commandTimeout)
	for !s.matches(read(t, term.log)) {
		if strings.Contains(read(t, term.log), ended) || time.Now().After(deadline) {
			t.Fatalf("line %d: %s\nhas not printed:\n%s", s.line, s.text, s.output)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// stopBackground interrupts the background command, if there is one, and waits for it to exit.
func (term *terminal) stopBackground(t *testing.T) {
	if term.background == nil || term.background.Process == nil {
		return
	}

	group := -term.background.Process.Pid
	_ = syscall.Kill(group, syscall.SIGINT) // it may have ended by itself
	overdue := time.AfterFunc(2*time.Minute, func() { _ = syscall.Kill(group, syscall.SIGKILL) })
	_ = term.background.Wait() // an interrupted make reports an error
	if !overdue.Stop() {
		t.Error("Ctrl-C has not stopped the background command")
	}

	term.background = nil
	if t.Failed() {
		t.Logf("the background command printed:\n%s", read(t, term.log))
	}
}
