// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/internal/pty"
)

const (
	applySample = "kubectl apply -k config/samples\n"
	shortLine   = `(?m)^\d\d:\d\d:\d\d \S*INFO\S* .*Starting`
	jsonLine    = `(?m)^\{"level":"info",`
)

func newTerminal(t *testing.T) output {
	t.Helper()
	terminal := pty.Open(t)
	return output{file: terminal.File, text: terminal.Text}
}

// The cases share one project, so that the operator is compiled only once.
func TestOutput(t *testing.T) {
	dir := copyExample(t)

	t.Run("a terminal gets short lines", func(t *testing.T) {
		text := runUntil(t, dir, newTerminal(t), applySample)

		expectMatch(t, text, shortLine, true)
		expectMatch(t, text, jsonLine, false)
		expectMatch(t, text, "failed", false)
		expectMatch(t, text, `\nThe operator is ready.*\n.*debug page.*\n.*\nTry in another terminal: `, true)
		expectMatch(t, text, `\nTry in another terminal: export KUBECONFIG='.*'\n.*`+applySample, true)
		expectDebugPage(t, text)
	})

	t.Run("a file gets JSON", func(t *testing.T) {
		text := runUntil(t, dir, newFile(t), applySample)

		expectMatch(t, text, jsonLine, true)
		expectMatch(t, text, "\x1b", false)
		expectMatch(t, text, "failed", false)
		expectMatch(t, text, `\nTry in another terminal: export KUBECONFIG='.*'; `+applySample, true)
	})

	t.Run("a flag in the manifests wins", func(t *testing.T) {
		edit(t, dir, "config/manager/manager.yaml", "- --leader-elect\n", "- --zap-encoder=json\n")

		text := runUntil(t, dir, newTerminal(t), applySample)

		expectMatch(t, text, jsonLine, true)
		expectMatch(t, text, shortLine, false)
	})

	t.Run("a quiet log still ends with the commands", func(t *testing.T) {
		text := runUntil(t, dir, newTerminal(t), applySample, "--zap-log-level=error")

		expectMatch(t, text, "Starting", false)
		expectMatch(t, text, `The operator is ready.*\nTry in another terminal`, true)
	})

	t.Run("flags for addresses are overruled with a warning", func(t *testing.T) {
		text := runUntil(t, dir, newFile(t), applySample, "--metrics-bind-address", "0", "--webhook-port=-1")

		expectMatch(t, text, "Serving webhook server", true)
		expectMatch(t, text, "Warning: make run ignores --metrics-bind-address, --webhook-port", true)
	})

	t.Run("Ctrl-C during the start is explained", func(t *testing.T) {
		out := newFile(t)

		// The end of a test interrupts the command.
		t.Run("start", func(t *testing.T) { runUntil(t, dir, out, "Building the operator") })

		expectMatch(t, out.text(), "error: interrupted before the operator was ready", true)
	})

	t.Run("a missing type is found without any logging flags", func(t *testing.T) {
		edit(t, dir, "cmd/main.go", "logs.BindFlags(flags)", "")
		edit(t, dir, "cmd/main.go", "utilruntime.Must(webv1alpha1.AddToScheme(scheme))", "_ = webv1alpha1.Website{}")

		text := runUntil(t, dir, newTerminal(t), "\tutilruntime.Must(webv1alpha1.AddToScheme(scheme))")

		expectMatch(t, text, shortLine, true)
		expectDebugPage(t, text)
	})
}

func expectMatch(t *testing.T, text, pattern string, want bool) {
	t.Helper()
	if got := regexp.MustCompile(pattern).MatchString(text); got != want {
		t.Errorf("the output matches %q: got %v, want %v\n%s", pattern, got, want, text)
	}
}

// expectDebugPage checks that the address in the closing lines shows the example's kind.
func expectDebugPage(t *testing.T, text string) {
	t.Helper()
	_, closing, _ := strings.Cut(text, "The operator is ready")
	address := regexp.MustCompile(`http://127\.0\.0\.1:\S+`).FindString(closing)
	if address == "" {
		t.Fatalf("the closing lines lack the debug page:\n%s", text)
	}

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	harness.Must(t, err)
	response, err := http.DefaultClient.Do(request)
	harness.Must(t, err)
	page, err := io.ReadAll(response.Body)
	harness.Must(t, err, response.Body.Close())
	expect.Contains(t, "debug page", string(page), "Website.web.example.com")
}
