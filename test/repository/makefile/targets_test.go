// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

// Package makefile_test runs the Makefile of the repository in directories whose names need quotes.
package makefile_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

const (
	root        = "../../.."
	awkwardName = "Tom's Projects (R&D, 100%) [#1] Übung"
)

// recorder stands for go and for what go builds. It prints its arguments, and the variables with paths.
const recorder = `#!/bin/sh
printf '<%s>' "$0" "$@" "$WHERRY_APISERVER" "$GOBIN" "$GOWORK" >&2
echo >&2
`

// directory creates a directory of this name, whose path has no symbolic link.
func directory(t *testing.T, name string) string {
	t.Helper()
	parent, err := filepath.EvalSymlinks(t.TempDir())
	harness.Must(t, err)
	dir := filepath.Join(parent, name)
	harness.Must(t, os.Mkdir(dir, 0o777))
	return dir
}

// makeCommand returns a make in a process group of its own, as a shell starts it. It inherits
// nothing from the make that runs this test.
func makeCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "make", args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), regexp.MustCompile(`^(MAKE\w*|MFLAGS|PKG|RUN|WHERRY_APISERVER)=`).MatchString)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	harness.Must(t, err)
	return string(text)
}

// skeleton returns a directory with the Makefile and what its recipes need, and recorders as programs.
func skeleton(t *testing.T, name string) string {
	t.Helper()
	files := map[string]string{
		"Makefile": read(t, "Makefile"), "test/deprecated.mk": read(t, "test/deprecated.mk"),
		"test/bench/go.sum": "", "test/apiserver/LDFLAGS": "", "test/release/testdata/memo/go.mod": "", "a_test.go": "func FuzzA",
	}
	// The real date would give two runs of soak-faults different seeds.
	for _, program := range []string{"bin/go", "bin/gofmt", "bin/date", "bin/apiserver", "bin/wherry", "bin/govulncheck", ".ci/lint"} {
		files[program] = recorder
	}
	for module := range strings.FieldsSeq(regexp.MustCompile(`MODULES := (.*)`).FindStringSubmatch(files["Makefile"])[1]) {
		files[module+"/go.mod"] = ""
	}
	dir := directory(t, name)
	for file, text := range files {
		file = filepath.Join(dir, file)
		harness.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		harness.Must(t, os.WriteFile(file, []byte(text), 0o700))
	}
	return dir
}

// recorded returns what make prints in a skeleton, with CLONE for the skeleton's path.
func recorded(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := makeCommand(t, dir, append([]string{"--silent"}, args...)...)
	cmd.Env = append(cmd.Env, "PATH="+dir+"/bin:"+os.Getenv("PATH"), "HOME="+dir+"/home", "GOWORK="+dir+"/go.work")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("make %q in %s: %v\n%s", args, dir, err, out)
	}
	return strings.ReplaceAll(string(out), dir, "CLONE")
}

func TestTargetsDoTheSameInAnyDirectory(t *testing.T) {
	plain, awkward := skeleton(t, "plain"), skeleton(t, awkwardName)
	targets := regexp.MustCompile(`(?m)^([a-z][a-z./-]*):`).FindAllStringSubmatch(read(t, "Makefile")+read(t, "test/deprecated.mk"), -1)
	if len(targets) < 30 {
		t.Fatalf("found only the targets %q", targets)
	}
	for _, target := range targets {
		t.Run(target[1], func(t *testing.T) {
			if got, want := recorded(t, awkward, target[1]), recorded(t, plain, target[1]); got != want || got == "" {
				t.Errorf("got\n%s\nwant, as in a plain directory,\n%s", got, want)
			}
		})
	}
}

func TestVariablesReachThePrograms(t *testing.T) {
	dir := skeleton(t, awkwardName)
	for _, c := range []struct{ target, variable, want string }{
		{"run", "OTHER=1", "<--data-dir><CLONE/.wherry>"},
		{"run", "DATA=", "<--data-dir><.wherry>"},
		{"run", "DATA=../" + awkwardName, "<--data-dir><../" + awkwardName + ">"},
		{"run", "DATA=~/my  data", "<--data-dir><CLONE/home/my  data>"},
		{"run-shards", "DATA=a ~/b'~/c", "<--data-dir><a ~/b'~/c>"},
		{"run", "WHERRY_APISERVER=" + dir + "/bin/wherry", "<CLONE/bin/wherry><--data-dir>"},
		{"new", "DIR=~/" + awkwardName, "<--><CLONE/home/" + awkwardName + ">"},
		{"migrate", "DIR=~/operator", "<--><CLONE/home/operator>"},
		{"test", "RUN=TestA/the_user's$|B", "<-run><TestA/the_user's$|B>"},
	} {
		if got := recorded(t, dir, c.target, c.variable); !strings.Contains(got, c.want) {
			t.Errorf("make %s %s: got\n%s\nwant %s", c.target, c.variable, got, c.want)
		}
	}
}

func TestOnlyTheFirstRunAnnouncesItsBuilds(t *testing.T) {
	for _, c := range []struct{ target, binary, want string }{
		{"apiserver", "bin/apiserver", "Getting the API server"},
		{"run", "bin/replicaset", "Compiling the example"},
		{"run-shards", "bin/replicaset", "Compiling the example"},
	} {
		dir := skeleton(t, awkwardName)
		harness.Must(t, os.WriteFile(filepath.Join(dir, c.binary), nil, 0o600))
		if got := recorded(t, dir, c.target); strings.Contains(got, c.want) {
			t.Errorf("make %s with %s: got\n%s\nwant no %q", c.target, c.binary, got, c.want)
		}

		harness.Must(t, os.Remove(filepath.Join(dir, c.binary)))
		if got := recorded(t, dir, c.target); !strings.Contains(got, c.want) {
			t.Errorf("make %s without %s: got\n%s\nwant %q", c.target, c.binary, got, c.want)
		}
	}
}
