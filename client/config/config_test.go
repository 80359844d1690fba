// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: one
clusters:
- {name: one, cluster: {server: "https://one:6443"}}
- {name: two, cluster: {server: "https://two:6443"}}
contexts:
- {name: one, context: {cluster: one, user: u}}
- {name: two, context: {cluster: two, user: u}}
users:
- {name: u, user: {token: t}}
`

func write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func noPod() (*rest.Config, error) { return nil, rest.ErrNotInCluster }
func pod() (*rest.Config, error)   { return &rest.Config{Host: "https://pod"}, nil }
func limitedPod() (*rest.Config, error) {
	return &rest.Config{Host: "https://pod", QPS: 7, Burst: 9}, nil
}

func TestPrecedence(t *testing.T) {
	file := write(t, "a", kubeconfig)
	other := write(t, "b", strings.ReplaceAll(kubeconfig, "https://one", "https://other"))
	gone := filepath.Join(t.TempDir(), "gone")
	for name, c := range map[string]struct {
		environment environment
		context     string
		host        string
	}{
		"flag wins":                   {environment{flag: file, env: other, home: other, inCluster: pod}, "", "https://one:6443"},
		"variable before pod":         {environment{env: other, home: file, inCluster: pod}, "", "https://other:6443"},
		"variable lists several":      {environment{env: gone + string(filepath.ListSeparator) + other, inCluster: pod}, "", "https://other:6443"},
		"pod before home":             {environment{home: file, inCluster: pod}, "", "https://pod"},
		"home last":                   {environment{home: file, inCluster: noPod}, "", "https://one:6443"},
		"context by name":             {environment{flag: file, inCluster: noPod}, "two", "https://two:6443"},
		"context by name, variable":   {environment{env: file, inCluster: noPod}, "two", "https://two:6443"},
		"context by name, home":       {environment{home: file, inCluster: noPod}, "two", "https://two:6443"},
		"context is ignored in a pod": {environment{inCluster: pod}, "two", "https://pod"},
		"first file wins": {
			environment{env: strings.Join([]string{other, file, gone}, string(filepath.ListSeparator))}, "", "https://other:6443",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, err := c.environment.config(c.context)
			if err != nil {
				t.Fatal(err)
			}
			if cfg.Host != c.host {
				t.Errorf("host %s, want %s", cfg.Host, c.host)
			}
			if cfg.QPS != noThrottling {
				t.Errorf("QPS %v, want %v", cfg.QPS, noThrottling)
			}
		})
	}
}

func TestQPSIsKept(t *testing.T) {
	cfg, err := environment{inCluster: limitedPod}.config("")
	if err != nil {
		t.Fatal(err)
	}
	if cfg.QPS != 7 || cfg.Burst != 9 {
		t.Errorf("QPS %v burst %v, want 7 and 9", cfg.QPS, cfg.Burst)
	}
}

func TestErrors(t *testing.T) {
	gone := filepath.Join(t.TempDir(), "gone")
	file := write(t, "a", kubeconfig)
	empty := write(t, "empty", "")
	garbage := write(t, "garbage", "a: [")
	for name, c := range map[string]struct {
		environment environment
		context     string
		says        []string
		notExist    bool
	}{
		"flag, missing file":        {environment{flag: gone, home: file, inCluster: pod}, "", []string{gone, "--kubeconfig", "file does not exist", "correct or remove"}, true},
		"variable, missing file":    {environment{env: gone, home: file, inCluster: pod}, "", []string{gone, "KUBECONFIG", "file does not exist"}, true},
		"variable, separators only": {environment{env: string(filepath.ListSeparator), home: file, inCluster: pod}, "", []string{"KUBECONFIG", "file does not exist"}, true},
		"empty file":                {environment{flag: empty, inCluster: noPod}, "", []string{empty, "no cluster is selected"}, false},
		"invalid YAML":              {environment{flag: garbage, inCluster: noPod}, "", []string{garbage}, false},
		"unknown context":           {environment{flag: file, inCluster: noPod}, "three", []string{file, "three"}, false},
		"nothing anywhere":          {environment{home: gone, inCluster: noPod}, "", []string{gone, "--kubeconfig", "KUBECONFIG", "pod"}, false},
		"no home, nothing at all":   {environment{inCluster: noPod}, "", []string{"--kubeconfig", "~/.kube/config"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := c.environment.config(c.context)
			if err == nil {
				t.Fatal("no error")
			}
			for _, s := range c.says {
				if !strings.Contains(err.Error(), s) {
					t.Errorf("%q does not say %q", err, s)
				}
			}
			if strings.ContainsAny(err.Error(), "\n") {
				t.Errorf("more than one line: %q", err)
			}
			if got := os.IsNotExist(err); got != c.notExist {
				t.Errorf("os.IsNotExist is %v", got)
			}
		})
	}
}

func TestFlagIsRegisteredOnImport(t *testing.T) {
	if flag.CommandLine.Lookup(KubeconfigFlagName) == nil {
		t.Error("importing the package does not register --kubeconfig")
	}
}

// The value of a flag that was registered by someone else is read when it is needed, not when it is found.
func TestRegisterFlags(t *testing.T) {
	t.Cleanup(func() {
		registered.path = ""
		RegisterFlags(nil)
	})
	theirs := flag.NewFlagSet("", flag.ContinueOnError)
	path := theirs.String(KubeconfigFlagName, "", "theirs")
	RegisterFlags(theirs)
	ours := flag.NewFlagSet("", flag.ContinueOnError)
	for _, fs := range []*flag.FlagSet{theirs, ours} {
		RegisterFlags(fs)
		RegisterFlags(fs) // a second call is allowed
		if err := fs.Parse([]string{"--kubeconfig", "/somewhere"}); err != nil {
			t.Fatal(err)
		}
		if flagPath() != "/somewhere" {
			t.Errorf("flag is %q", flagPath())
		}
	}
	if *path != "/somewhere" {
		t.Errorf("the other owner sees %q", *path)
	}
}

func TestErrorWrapsThatOfClientGo(t *testing.T) {
	_, err := environment{flag: write(t, "a", kubeconfig), inCluster: noPod}.config("three")
	if !strings.Contains(fmt.Sprint(errors.Unwrap(err)), "three") {
		t.Errorf("%v wraps %v", err, errors.Unwrap(err))
	}
}

func TestGetConfigOrDieExitsWithOneLine(t *testing.T) {
	if os.Getenv("WHERRY_TEST_DIE") != "" {
		GetConfigOrDie()
		return
	}
	var stderr strings.Builder
	gone := filepath.Join(t.TempDir(), "gone")
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "WHERRY_TEST_DIE=1", "KUBECONFIG="+gone, "GOCOVERDIR="+t.TempDir())
	child.Stderr = &stderr
	err := child.Run()
	if got := stderr.String(); child.ProcessState.ExitCode() != 1 || strings.Count(got, "\n") != 1 || !strings.Contains(got, gone) {
		t.Errorf("got %v and %q", err, got)
	}
}

// A pod that cannot read its token gets advice about the token, unless it has a kubeconfig.
func TestPodWithoutAToken(t *testing.T) {
	noToken := func() (*rest.Config, error) { return nil, os.ErrNotExist }

	_, err := environment{inCluster: noToken}.config("")
	expect.ErrorIs(t, "without a kubeconfig", err, os.ErrNotExist)
	expect.Contains(t, "error", fmt.Sprint(err), noConfig+": cannot read the token of this pod: check automountServiceAccountToken")

	_, err = environment{inCluster: noToken, home: write(t, "config", kubeconfig)}.config("")
	expect.ErrorIs(t, "with a kubeconfig", err, nil)
}
