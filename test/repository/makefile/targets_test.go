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

// printArgsScript replaces every program that the Makefile runs. It prints its arguments and some
// path variables, each in angle brackets, so that wrong word splitting is visible.
const printArgsScript = `#!/bin/sh
printf '<%s>' "$0" "$@" "$WHERRY_APISERVER" "$GOBIN" "$GOWORK" >&2
echo >&2
`

// newDirNamed creates a directory of this name, whose path has no symbolic link.
func newDirNamed(t *testing.T, name string) string {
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
	fromOuterMake := regexp.MustCompile(`^(MAKE\w*|MFLAGS|PKG|RUN|WHERRY_APISERVER)=`)
	cmd.Env = slices.DeleteFunc(cmd.Environ(), fromOuterMake.MatchString)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

func readRepoFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	harness.Must(t, err)
	return string(text)
}

// newFakeClone returns a directory with the real Makefile, stubs for the files that its recipes
// read, and printArgsScript in place of each program.
func newFakeClone(t *testing.T, name string) string {
	t.Helper()
	files := map[string]string{
		"Makefile":                          readRepoFile(t, "Makefile"),
		quickFlagsFile:                      readRepoFile(t, quickFlagsFile),
		"test/bench/go.sum":                 "",
		"test/apiserver/LDFLAGS":            "",
		"test/release/testdata/memo/go.mod": "",
		"a_test.go":                         "func FuzzA",
	}
	// The real date would give two runs of soak-faults different seeds.
	for _, program := range []string{
		"bin/go", "bin/gofmt", "bin/date", "bin/apiserver", "bin/wherry", "bin/govulncheck", ".ci/lint",
	} {
		files[program] = printArgsScript
	}
	modules := regexp.MustCompile(`MODULES := (.*)`).FindStringSubmatch(files["Makefile"])[1]
	for module := range strings.FieldsSeq(modules) {
		files[module+"/go.mod"] = ""
	}

	dir := newDirNamed(t, name)
	for file, text := range files {
		file = filepath.Join(dir, file)
		harness.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		harness.Must(t, os.WriteFile(file, []byte(text), 0o700))
	}
	return dir
}

// runMake runs make in a fake clone. It returns the output, with the clone's path replaced by
// CLONE.
func runMake(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := makeCommand(t, dir, append([]string{"--silent"}, args...)...)
	cmd.Env = append(cmd.Env, "PATH="+dir+"/bin:"+os.Getenv("PATH"), "HOME="+dir+"/home", "GOWORK="+dir+"/go.work")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("make %q in %s: %v\n%s", args, dir, err, out)
	}
	return strings.ReplaceAll(string(out), dir, "CLONE")
}

// Every recipe must quote its paths: special characters in the clone's name must not change the
// arguments that programs get.
func TestTargetsDoTheSameInAnyDirectory(t *testing.T) {
	plain, awkward := newFakeClone(t, "plain"), newFakeClone(t, awkwardName)
	makefiles := readRepoFile(t, "Makefile")
	targetOfRule := regexp.MustCompile(`(?m)^([a-z][a-z./-]*):`)
	targets := targetOfRule.FindAllStringSubmatch(makefiles, -1)
	if len(targets) < 25 {
		t.Fatalf("found only the targets %q", targets)
	}

	for _, match := range targets {
		target := match[1]
		t.Run(target, func(t *testing.T) {
			got := runMake(t, awkward, target)
			want := runMake(t, plain, target)

			if got == "" {
				t.Error("the target printed nothing")
			}
			if got != want {
				t.Errorf("got\n%s\nwant, as in a plain directory,\n%s", got, want)
			}
		})
	}
}

// The value of a make variable must arrive as one unchanged argument. Only a leading ~ is expanded.
// In the output, each argument is in angle brackets, and CLONE stands for the directory.
func TestVariablesReachThePrograms(t *testing.T) {
	dir := newFakeClone(t, awkwardName)
	for _, test := range []struct{ target, variable, want string }{
		{target: "run", variable: "OTHER=1", want: "<--data-dir><CLONE/.wherry>"}, // DATA is unset
		{target: "run", variable: "DATA=", want: "<--data-dir><.wherry>"},
		{target: "run", variable: "DATA=../" + awkwardName, want: "<--data-dir><../" + awkwardName + ">"},
		{target: "run", variable: "DATA=~/my  data", want: "<--data-dir><CLONE/home/my  data>"},
		{target: "run-shards", variable: "DATA=a ~/b'~/c", want: "<--data-dir><a ~/b'~/c>"},
		{target: "run", variable: "WHERRY_APISERVER=" + dir + "/bin/wherry", want: "<CLONE/bin/wherry><--data-dir>"},
		{target: "new", variable: "DIR=~/" + awkwardName, want: "<--><CLONE/home/" + awkwardName + ">"},
		{target: "migrate", variable: "DIR=~/operator", want: "<--><CLONE/home/operator>"},
		{target: "test", variable: "RUN=TestA/the_user's$|B", want: "<-run><TestA/the_user's$|B>"},
	} {
		if got := runMake(t, dir, test.target, test.variable); !strings.Contains(got, test.want) {
			t.Errorf("make %s %s: got\n%s\nwant %s", test.target, test.variable, got, test.want)
		}
	}
}

// A target announces a slow build only if its binary does not exist yet.
func TestOnlyTheFirstRunAnnouncesItsBuilds(t *testing.T) {
	for _, test := range []struct{ target, binary, want string }{
		{target: "apiserver", binary: "bin/apiserver", want: "Getting the API server"},
		{target: "run", binary: "bin/replicaset", want: "Compiling the example"},
		{target: "run-shards", binary: "bin/replicaset", want: "Compiling the example"},
		{target: "test", binary: "bin/ours.mod", want: "Preparing the tests"},
	} {
		dir := newFakeClone(t, awkwardName)
		harness.Must(t, os.WriteFile(filepath.Join(dir, test.binary), nil, 0o600))
		if got := runMake(t, dir, test.target); strings.Contains(got, test.want) {
			t.Errorf("make %s with %s: got\n%s\nwant no %q", test.target, test.binary, got, test.want)
		}

		harness.Must(t, os.Remove(filepath.Join(dir, test.binary)))
		if got := runMake(t, dir, test.target); !strings.Contains(got, test.want) {
			t.Errorf("make %s without %s: got\n%s\nwant %q", test.target, test.binary, got, test.want)
		}
	}
}
