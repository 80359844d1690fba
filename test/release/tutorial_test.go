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
	followPage(t, "docs/tutorial.md",
		step{action: "file", file: "internal/webhook/v1alpha1/older_test.go", text: read(t, "testdata/tutorial/older_test.go")},
		step{text: "go test -vet=off ./internal/webhook/v1alpha1\n", output: "ok ...\n"})
}

// TestSecondMonth takes a project of a released command through an upgrade, a new version of its API, and an install with Roles only.
func TestSecondMonth(t *testing.T) {
	if testing.Short() {
		t.Skip("running a project in three states takes a minute or more, and needs kubectl")
	}
	followPage(t, "test/release/testdata/second-month.md")
}

// followPage takes the steps of a page, and then further ones that its readers are spared.
func followPage(t *testing.T, page string, further ...step) {
	t.Parallel() // a reader often waits
	repo, err := top(t.Context())
	must(t, err)
	r := newReader(t, repo)
	defer r.interrupt(t)
	for _, s := range append(parseSteps(t, read(t, filepath.Join(repo, page))), further...) {
		begun := time.Now()
		r.follow(t, s)
		t.Logf("line %d took %.0f s: %s", s.line, time.Since(begun).Seconds(), strings.SplitN(s.text, "\n", 2)[0])
	}
}

// reader follows the tutorial, with one terminal for commands and one for make run.
type reader struct {
	home  string // contains the clone and the project
	env   []string
	state string // a script that restores the folder and the variables of the last command

	running *exec.Cmd // in the background
	log     string    // the file with its output
}

func newReader(t *testing.T, repo string) *reader {
	home := t.TempDir()
	r := &reader{home: home, state: filepath.Join(home, "state"), log: filepath.Join(home, "log")}
	write(t, r.state, "")
	must(t, os.Symlink(repo, filepath.Join(home, "wherry"))) // a copy would not share the build cache
	// The reader has no cluster, and installs the command into a GOPATH of its own.
	inherited := slices.DeleteFunc(os.Environ(), regexp.MustCompile(`^(HELM_|KUBECONFIG=|USE_EXISTING_CLUSTER=|MAKE|MFLAGS=)`).MatchString)
	r.env = append(inherited, "PATH="+pathWithTools(t), "GOPATH="+filepath.Join(home, "go"), "GOBIN="+filepath.Join(home, "go", "bin"),
		"GOMODCACHE="+goEnv(t, "GOMODCACHE"), "KUBECONFIG="+filepath.Join(home, "none"), "KUBECACHEDIR="+filepath.Join(home, "kube"),
		"HELM_CACHE_HOME="+filepath.Join(home, "helm"), "HELM_CONFIG_HOME="+filepath.Join(home, "helm"), "HELM_DATA_HOME="+filepath.Join(home, "helm"))
	return r
}

func (r *reader) follow(t *testing.T, s step) {
	switch s.action {
	case "file":
		write(t, filepath.Join(r.folder(t), s.file), s.text)
	case "edit":
		name := filepath.Join(r.folder(t), s.file)
		write(t, name, replaceDeclarations(t, read(t, name), s.text))
	case "background":
		r.interrupt(t)
		r.start(t, s)
	case "remote":
		r.runRemote(t, s)
	default:
		r.run(t, s)
	}
}

// runRemote runs a step that needs the reader's own registry and cluster. It gets a registry on loopback, and a simulated cluster.
func (r *reader) runRemote(t *testing.T, s step) {
	registry := r.startRegistry(t)
	r.env = append(r.env, "PLATFORMS=linux/"+runtime.GOARCH) // another one would compile client-go again; TestImageWithoutDocker has both
	script := filepath.Join(r.home, "remote")
	write(t, script, "PATH='"+goWithSharedCache(t)+"':$PATH\n"+strings.ReplaceAll(s.text, "registry.example.com", registry))
	s.text = "wherry cluster --storage memory -- sh -e '" + script + "'\n"
	s.output = strings.ReplaceAll(s.output, "registry.example.com", registry)
	r.run(t, s)
}

// goWithSharedCache returns a directory with a go command that ignores -trimpath and CGO_ENABLED. With those, make image would compile
// the standard library and client-go again. TestImageWithoutDocker builds with them, and TestOperatorsNeedNoCgo shows that an operator can.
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

// command returns a shell in the state that the last one has left. At the end of ctx, all its processes get Ctrl-C.
func (r *reader) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-e", "-c", `. "$0"`+"\n"+script, r.state)
	cmd.Dir, cmd.Env, cmd.WaitDelay, cmd.SysProcAttr = r.home, r.env, time.Minute, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	return cmd
}

func (r *reader) folder(t *testing.T) string {
	out, err := r.command(t.Context(), "pwd").Output()
	must(t, err)
	return strings.TrimSpace(string(out))
}

// debugPage matches the address of the debug page, whose port differs in each run.
var debugPage = regexp.MustCompile(`http://127\.0\.0\.1:\d+/debug/controllers/`)

func (r *reader) run(t *testing.T, s step) {
	const saveState = `export LAST_FOLDER="$PWD"; { export -p; echo 'cd "$LAST_FOLDER"'; } >"$0"`
	script := debugPage.ReplaceAllStringFunc(s.text, func(string) string { return debugPage.FindString(read(t, r.log)) })
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	for end := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		out, err := r.command(ctx, script+saveState).CombinedOutput()
		if (err != nil) == (s.action == "fails") && s.matches(string(out)) {
			if testing.Verbose() {
				t.Logf("%s", out)
			}
			return
		}
		if s.action != "repeat" || time.Now().After(end) {
			t.Fatalf("line %d: %s\nended with error %v, and printed:\n%s\nThe page says:\n%s", s.line, s.text, err, out, s.output)
		}
	}
}

// start runs a command in the background, and waits until it has printed what the page says.
func (r *reader) start(t *testing.T, s step) {
	log, err := os.Create(r.log)
	must(t, err)
	const ended = "the command has ended"
	r.running = r.command(t.Context(), "trap 'echo "+ended+"' EXIT; trap exit INT\n"+s.text)
	r.running.Stdout, r.running.Stderr = log, log
	must(t, r.running.Start())
	must(t, log.Close())
	for end := time.Now().Add(commandTimeout); !s.matches(read(t, r.log)); time.Sleep(100 * time.Millisecond) {
		if strings.Contains(read(t, r.log), ended) || time.Now().After(end) {
			t.Fatalf("line %d: %s\nhas not printed:\n%s", s.line, s.text, s.output)
		}
	}
}

// interrupt presses Ctrl-C in the terminal of the background command.
func (r *reader) interrupt(t *testing.T) {
	if r.running == nil || r.running.Process == nil {
		return
	}
	group := -r.running.Process.Pid
	_ = syscall.Kill(group, syscall.SIGINT) // it may have ended by itself
	overdue := time.AfterFunc(2*time.Minute, func() { _ = syscall.Kill(group, syscall.SIGKILL) })
	_ = r.running.Wait() // an interrupted make reports an error
	if !overdue.Stop() {
		t.Error("Ctrl-C has not stopped the background command")
	}
	if r.running = nil; t.Failed() {
		t.Logf("the background command printed:\n%s", read(t, r.log))
	}
}
