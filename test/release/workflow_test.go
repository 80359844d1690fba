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

var cacheMiss = flag.Bool("cache-miss", false, "have TestSubmodule run its workflow without a cached API server too")

type workflowStep struct {
	ID, Uses, Run string
	With, Env     map[string]string
}

// A runner runs the commands of a GitHub workflow, and stands in for its actions.
type runner struct {
	*reader
	remote, workspace string            // the repository, and where it is cloned to
	server            string            // what the cache has, if anything
	registry          string            // takes the place of ghcr.io
	context           map[string]string // the values of expressions
	cacheKey          string            // the last one that was looked up
}

var expression = regexp.MustCompile(`\$\{\{ \S+ \}\}`)

func (r *runner) expand(t *testing.T, text string) string {
	return expression.ReplaceAllStringFunc(strings.ReplaceAll(text, "ghcr.io", r.registry), func(found string) string {
		value := r.context[strings.Fields(found)[1]]
		if value == "" {
			t.Fatalf("%s has no value", found)
		}
		return value
	})
}

func stepsOf(t *testing.T, text, job string) []workflowStep {
	var workflow struct {
		Jobs map[string]struct{ Steps []workflowStep }
	}
	must(t, yaml.Unmarshal([]byte(text), &workflow))
	return workflow.Jobs[job].Steps
}

// runWorkflow runs the job of this name in the file of this name, and returns its output.
func (r *runner) runWorkflow(t *testing.T, name string) (said string) {
	for _, s := range stepsOf(t, mustGit(t, r.remote, "show", "HEAD:.github/workflows/"+name+".yml"), name) {
		switch action, _, _ := strings.Cut(s.Uses, "@"); action {
		case "":
			said += r.runCommands(t, s) + "\n"
		case "actions/checkout":
			must(t, os.RemoveAll(r.workspace))
			mustGit(t, r.home, "clone", "--quiet", r.remote, r.workspace)
			if s.With["submodules"] == "true" {
				r.do(t, "git submodule update --init --depth=1")
			}
		case "actions/cache":
			r.cacheKey = r.expand(t, s.With["key"])
			path := r.expand(t, s.With["path"])
			must(t, os.RemoveAll(path))
			if r.server != "" {
				must(t, os.Symlink(r.server, path))
			}
		case "actions/setup-go":
		default:
			t.Fatalf("nothing stands in for %s", s.Uses)
		}
	}
	return said
}

func (r *runner) runCommands(t *testing.T, s workflowStep) string {
	outputs, variables := filepath.Join(r.home, "outputs"), filepath.Join(r.home, "variables")
	write(t, outputs, "")
	write(t, variables, "")
	terminal := *r.reader
	terminal.env = slices.Concat(r.env, []string{
		"RUNNER_TEMP=" + r.context["runner.temp"], "GITHUB_OUTPUT=" + outputs, "GITHUB_ENV=" + variables,
	})
	for name, value := range s.Env {
		terminal.env = append(terminal.env, name+"="+r.expand(t, value))
	}
	said := terminal.do(t, s.Run)
	for line := range strings.Lines(read(t, outputs)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		r.context["steps."+s.ID+".outputs."+name] = value
	}
	for line := range strings.Lines(read(t, variables)) {
		r.env = append(r.env, strings.TrimSpace(line))
	}
	return said
}

// setup-go installs the newest patch release only for a minor version, and with check-latest.
func TestWorkflowsInstallTheNewestPatchOfGo(t *testing.T) {
	for _, name := range []string{"test", "release"} {
		steps := stepsOf(t, read(t, "../../examples/operator/.github/workflows/"+name+".yml"), name)
		i := slices.IndexFunc(steps, func(s workflowStep) bool { return strings.HasPrefix(s.Uses, "actions/setup-go@") })
		if i < 1 {
			t.Fatalf("%s does not install Go after the checkout", name)
		}
		find, inputs := steps[i-1], steps[i].With
		if inputs["go-version"] != "${{ steps."+find.ID+".outputs.minor }}" || inputs["check-latest"] != "true" {
			t.Fatalf("%s: setup-go gets %v, want the minor version from the step before, and check-latest", name, inputs)
		}

		for lines, want := range map[string]string{
			"go 1.26.0\n":                       "minor=1.26\n",
			"go 1.30\r\n":                       "minor=1.30\n",
			"go 1.26.0\n\ntoolchain go1.27.3\n": "minor=1.27\n",
			"go 1.26.0\n\ntoolchain default\n":  "minor=1.26\n",
		} {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "go.mod"), "module a\n\n"+lines)
			shell(t, dir, "GITHUB_OUTPUT=outputs\n"+find.Run)
			if got := read(t, filepath.Join(dir, "outputs")); got != want {
				t.Errorf("%s with %q: got %q, want %q", name, lines, got, want)
			}
		}
	}
}
