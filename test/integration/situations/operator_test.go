// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// This file builds and runs the operator under test. An importable reconciler runs in this process.
// One that is in a main package is built and runs as a program.

// startOperator runs the operator until stopOperator is called or the test ends.
func (f *fixture) startOperator() {
	f.Helper()
	f.published.Clear()
	if f.binary != "" {
		f.startProgram(f.TempDir())
	} else {
		f.startManager()
	}
}

// startManager uses the options of a new project: eight workers, and no cache for Secrets.
func (f *fixture) startManager() {
	options := ctrl.Options{Scheme: scheme, Logger: f.log.logger()}
	options.Controller.MaxConcurrentReconciles = 8
	options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.namespace: {}}
	options.Metrics.BindAddress = "0"
	if f.row.options != nil {
		f.row.options(f, &options)
	}

	config, delay := rest.CopyConfig(f.env.Config), f.writeDelay
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return slowWrites{next, delay} })
	mgr, err := ctrl.NewManager(config, options)
	f.must(err)
	f.must(f.row.setUp(f, mgr))

	ctx, cancel := context.WithCancel(f.Context())
	done := make(chan error, 1)
	go func() { done <- mgr.Start(ctx) }()
	f.stopOperator = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			f.Error(err)
		}
	})
	f.Cleanup(f.stopOperator)
}

// slowWrites is a transport that delays all requests but GET.
type slowWrites struct {
	next  http.RoundTripper
	delay time.Duration
}

func (s slowWrites) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodGet {
		time.Sleep(s.delay)
	}
	return s.next.RoundTrip(req)
}

// startProgram runs the binary in dir, which gets the cluster's kubeconfig as the file "home".
func (f *fixture) startProgram(dir string) {
	cmd := exec.Command(f.binary)
	for _, arg := range f.row.args {
		cmd.Args = append(cmd.Args, f.expand(arg))
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &f.log, &f.log
	cmd.Env = append(os.Environ(), "KUBECONFIG="+writeFile(f.T, dir, "home", string(f.env.KubeConfig)))
	f.must(cmd.Start())

	f.stopOperator = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have ended
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			f.Errorf("the program has ended by itself: %v", err)
		}
	})
	f.Cleanup(f.stopOperator)
}

// building keeps two builds from compiling the same packages.
var building sync.Mutex

// goBuild runs go build in a folder of the repository, and returns the path of the program.
func goBuild(t *testing.T, dir string, args ...string) (binary string) {
	t.Helper()
	building.Lock()
	defer building.Unlock()

	binary = filepath.Join(t.TempDir(), "operator")
	cmd := exec.CommandContext(t.Context(), "go",
		append([]string{"build", "-ldflags=-s -w", "-o", binary}, args...)...)
	cmd.Dir = filepath.Join(root, dir)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build in %s: %v\n%s", dir, err, output)
	}
	return binary
}

// buildProgram returns a value for row.build that builds the main package in dir unchanged.
func buildProgram(dir string) func(*testing.T) string {
	return func(t *testing.T) string { return goBuild(t, dir) }
}

// buildWithTestOptions builds a program that has no flags for its options. It gets eight workers,
// and does not serve metrics, because their default port may be in use.
func buildWithTestOptions(dir string) func(*testing.T) string {
	const options = `func() (o ctrl.Options) {
		o.Metrics.BindAddress = "0"
		o.Controller.MaxConcurrentReconciles = 8
		return o
	}()`
	return func(t *testing.T) string {
		before, after, found := strings.Cut(readFile(t, dir+"/main.go"), "ctrl.Options{}")
		if !found {
			t.Fatalf("%s/main.go no longer has ctrl.Options{}", dir)
		}

		overlay := writeOverlay(t, map[string]string{"main.go": before + options + after})
		return goBuild(t, dir, "-overlay", overlay)
	}
}

// writeOverlay returns a value for the go command's flag -overlay. The compiler then reads the
// given content for each file name, and the repository stays unchanged.
func writeOverlay(t *testing.T, files map[string]string) (path string) {
	t.Helper()
	temp := t.TempDir()
	paths := map[string]string{}
	for name, content := range files {
		paths[name] = writeFile(t, temp, name, content)
	}

	overlay, err := json.Marshal(map[string]map[string]string{"Replace": paths})
	harness.Must(t, err)
	return writeFile(t, temp, "overlay.json", string(overlay))
}

// tutorialDir has the files that the project of docs/tutorial.md would generate.
const tutorialDir = "test/integration/situations/testdata/tutorial"

// buildTutorial builds the reconciler from the code blocks of docs/tutorial.md.
func buildTutorial(t *testing.T) string {
	return goBuild(t, tutorialDir, "-overlay", writeOverlay(t, tutorialFiles(t)))
}

// tutorialFiles returns the code blocks of docs/tutorial.md as files for tutorialDir.
func tutorialFiles(t *testing.T) map[string]string {
	relocate := strings.NewReplacer(
		"package controller", "package main",
		"example.com/workers/api", "github.com/wherry-dev/wherry/"+tutorialDir,
	)

	files := map[string]string{}
	for _, name := range []string{"workerpool_children.go", "workerpool_controller.go"} {
		code := codeBlock(t, "docs/tutorial.md", "go file=internal/controller/"+name)
		files[name] = relocate.Replace(code)
	}
	return files
}

func writeFile(t *testing.T, dir, name, content string) (path string) {
	t.Helper()
	path = filepath.Join(dir, name)
	harness.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
