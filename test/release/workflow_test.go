// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

var cacheMiss = flag.Bool("cache-miss", false,
	"have TestSubmodule run its workflow without a cached API server too")

// workflowStep is a step of a GitHub workflow: either an action (Uses) or a script (Run).
type workflowStep struct {
	ID, Uses, Run string
	With, Env     map[string]string
}

// workflowRunner runs the scripts of a GitHub workflow locally, and simulates its actions.
type workflowRunner struct {
	*terminal
	remote, workspace string            // the repository, and where it is cloned to
	cachedServer      string            // the API server that actions/cache restores; empty for a cache miss
	registry          string            // takes the place of ghcr.io
	expressions       map[string]string // the value of each ${{ name }}
	cacheKey          string            // the last key that actions/cache looked up
}

var expression = regexp.MustCompile(`\$\{\{ \S+ \}\}`)

// expand replaces each ${{ name }} with its value, and ghcr.io with the local registry.
func (r *workflowRunner) expand(t *testing.T, text string) string {
	text = strings.ReplaceAll(text, "ghcr.io", r.registry)
	return expression.ReplaceAllStringFunc(text, func(found string) string {
		name := strings.Fields(found)[1]
		value := r.expressions[name]
		if value == "" {
			t.Fatalf("%s has no value", found)
		}
		return value
	})
}

// parseJobSteps returns the steps of one job in a workflow's YAML.
func parseJobSteps(t *testing.T, text, job string) []workflowStep {
	var workflow struct {
		Jobs map[string]struct{ Steps []workflowStep }
	}
	must(t, yaml.Unmarshal([]byte(text), &workflow))
	return workflow.Jobs[job].Steps
}

// runWorkflow runs the job NAME of .github/workflows/NAME.yml, and returns its output.
func (r *workflowRunner) runWorkflow(t *testing.T, name string) (output string) {
	workflow := mustGit(t, r.remote, "show", "HEAD:.github/workflows/"+name+".yml")
	for _, s := range parseJobSteps(t, workflow, name) {
		switch action, _, _ := strings.Cut(s.Uses, "@"); action {
		case "": // a script
			output += r.runCommands(t, s) + "\n"
		case "actions/checkout":
			must(t, os.RemoveAll(r.workspace))
			mustGit(t, r.home, "clone", "--quiet", r.remote, r.workspace)
			if s.With["submodules"] == "true" {
				r.mustRun(t, "git submodule update --init --depth=1")
			}
		case "actions/cache":
			r.cacheKey = r.expand(t, s.With["key"])
			path := r.expand(t, s.With["path"])
			must(t, os.RemoveAll(path))
			if r.cachedServer != "" {
				must(t, os.Symlink(r.cachedServer, path))
			}
		case "actions/setup-go": // Go is installed already
		default:
			t.Fatalf("nothing stands in for %s", s.Uses)
		}
	}
	return output
}

// runCommands runs the script of a step. As on GitHub, later steps see the NAME=VALUE lines that it
// writes to the files $GITHUB_OUTPUT and $GITHUB_ENV.
func (r *workflowRunner) runCommands(t *testing.T, s workflowStep) string {
	outputsFile, envFile := filepath.Join(r.home, "outputs"), filepath.Join(r.home, "variables")
	write(t, outputsFile, "")
	write(t, envFile, "")

	stepTerminal := *r.terminal
	stepTerminal.env = slices.Concat(r.env, []string{
		"RUNNER_TEMP=" + r.expressions["runner.temp"], "GITHUB_OUTPUT=" + outputsFile, "GITHUB_ENV=" + envFile,
	})
	for name, value := range s.Env {
		stepTerminal.env = append(stepTerminal.env, name+"="+r.expand(t, value))
	}
	output := stepTerminal.mustRun(t, s.Run)

	for line := range strings.Lines(read(t, outputsFile)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		r.expressions["steps."+s.ID+".outputs."+name] = value
	}
	for line := range strings.Lines(read(t, envFile)) {
		r.env = append(r.env, strings.TrimSpace(line))
	}
	return output
}

// A project's workflows must install the newest patch release of Go. setup-go does so only if it
// gets a minor version and check-latest, so the step before it extracts that version from go.mod.
func TestWorkflowsInstallTheNewestPatchOfGo(t *testing.T) {
	for _, name := range []string{"test", "release"} {
		steps := parseJobSteps(t, read(t, "../../examples/operator/.github/workflows/"+name+".yml"), name)
		i := slices.IndexFunc(steps, func(s workflowStep) bool {
			return strings.HasPrefix(s.Uses, "actions/setup-go@")
		})
		if i < 1 {
			t.Fatalf("%s does not install Go after the checkout", name)
		}
		findVersion, inputs := steps[i-1], steps[i].With
		wantVersion := "${{ steps." + findVersion.ID + ".outputs.minor }}"
		if got := inputs["go-version"]; got != wantVersion {
			t.Fatalf("%s: go-version is %q, want %q", name, got, wantVersion)
		}
		if got := inputs["check-latest"]; got != "true" {
			t.Fatalf("%s: check-latest is %q, want true", name, got)
		}

		for directives, want := range map[string]string{
			"go 1.26.0\n":                       "minor=1.26\n",
			"go 1.30\r\n":                       "minor=1.30\n",
			"go 1.26.0\n\ntoolchain go1.27.3\n": "minor=1.27\n",
			"go 1.26.0\n\ntoolchain default\n":  "minor=1.26\n",
		} {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "go.mod"), "module a\n\n"+directives)

			shell(t, dir, "GITHUB_OUTPUT=outputs\n"+findVersion.Run)
			if got := read(t, filepath.Join(dir, "outputs")); got != want {
				t.Errorf("%s with %q: got %q, want %q", name, directives, got, want)
			}
		}
	}
}
