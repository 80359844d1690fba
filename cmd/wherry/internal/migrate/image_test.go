// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"maps"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// A container build cannot see a local checkout of Wherry, so a migration lists the edits that make
// it use a vendor directory. Those edits must be both necessary and sufficient.
func TestAdviceBuildsTheImage(t *testing.T) {
	setUpProxy(t)
	const downloadModules = "FROM golang:1.26\nCOPY go.mod go.mod\nCOPY go.sum go.sum\nRUN go mod download\n"
	tests := map[string]imageBuild{
		"all but Go is ignored": {
			dockerfile:   downloadModules + "COPY . .\nRUN go build -o manager main.go\n",
			dockerignore: "**\n!**/*.go\n**/*_test.go\n!go.mod\n!go.sum\n",
		},
		"files are copied by name": {
			dockerfile:   downloadModules + "COPY main.go main.go\nRUN go build -mod=readonly -o manager main.go\n",
			dockerignore: "bin/\n",
		},
	}
	for name, original := range tests {
		t.Run(name, func(t *testing.T) {
			dir := newOperator(t, t.TempDir())
			writeFiles(t, dir, original.files())
			wherry := newCheckout(t, t.TempDir())
			// The build needs more of vendor than its Go files.
			writeFiles(t, wherry.Checkout, files{
				"page.go":   "package x\nimport _ \"embed\"\n//go:embed page.html\nvar page string",
				"page.html": "<p>",
			})

			// Follow the advice. A second migration then has none left.
			advice := mustMigrate(t, wherry, dir)
			wantContains(t, advice, "Run `go mod vendor`")
			runGo(t, dir, "mod vendor")
			edited := original.withAdvisedEdits(advice)
			writeFiles(t, dir, edited.files())
			project := readFiles(t, dir)
			wantNotContains(t, mustMigrate(t, wherry, dir), "To do")

			// Build without the checkout, the proxy and the module cache.
			must(t, os.RemoveAll(wherry.Checkout))
			t.Setenv("GOPROXY", "off")
			t.Setenv("GOMODCACHE", t.TempDir())
			if err := original.simulate(t, project); err == nil {
				t.Error("the image builds without the edits, want it to fail")
			}
			must(t, edited.simulate(t, project))
		})
	}
}

// An imageBuild imitates as much of "docker build" as these tests need.
type imageBuild struct{ dockerfile, dockerignore string }

func (b imageBuild) files() files {
	return files{"Dockerfile": b.dockerfile, ".dockerignore": b.dockerignore}
}

// withAdvisedEdits applies the edits that are listed in the output of a migration.
func (b imageBuild) withAdvisedEdits(advice string) imageBuild {
	dockerfileEdit := regexp.MustCompile("- Dockerfile:(\\d+): (add|remove) `(.*?)`")
	lines := strings.Split(b.dockerfile, "\n")
	for _, match := range dockerfileEdit.FindAllStringSubmatch(advice, -1) {
		lineNumber, _ := strconv.Atoi(match[1]) // the pattern allows only digits
		i, verb, text := lineNumber-1, match[2], match[3]
		if verb == "add" {
			lines[i] = text + "\n" + lines[i]
		} else {
			rest := strings.Replace(lines[i], text, "", 1)
			lines[i] = strings.TrimSuffix(rest, "RUN ") // drops a RUN that is now empty
		}
	}
	b.dockerfile = strings.Join(lines, "\n")

	ignoreEdit := regexp.MustCompile("- .dockerignore: add `(.*?)` as the last line")
	if match := ignoreEdit.FindStringSubmatch(advice); match != nil {
		b.dockerignore += match[1] + "\n"
	}
	return b
}

// buildContext returns the files that .dockerignore lets through. The last pattern that matches a
// file, or one of its directories, decides.
func (b imageBuild) buildContext(project files) files {
	globToRegexp := strings.NewReplacer("**/", "(.*/)?", "**", ".*", "*", "[^/]*", ".", `\.`)
	included := maps.Clone(project)
	for line := range strings.FieldsSeq(b.dockerignore) {
		glob, isException := strings.CutPrefix(line, "!")
		pattern := regexp.MustCompile("^" + globToRegexp.Replace(path.Clean(glob)) + "(/|$)")
		for name, text := range project {
			if !pattern.MatchString(name) {
				continue
			}
			if isException {
				included[name] = text
			} else {
				delete(included, name)
			}
		}
	}
	return included
}

// simulate executes COPY and RUN in an empty directory, and returns an error unless they produce
// the file "manager". COPY ignores its destination, and keeps the names of the files.
func (b imageBuild) simulate(t *testing.T, project files) error {
	dir := t.TempDir()
	for line := range strings.Lines(b.dockerfile) {
		switch instruction, args, _ := strings.Cut(line, " "); instruction {
		case "COPY":
			source := path.Clean(strings.Fields(args)[0])
			for name, text := range b.buildContext(project) {
				if source == "." || strings.HasPrefix(name+"/", source+"/") {
					writeFiles(t, dir, files{name: text})
				}
			}
		case "RUN":
			if _, err := tool.Run(t.Context(), dir, "sh", "-c", args); err != nil {
				return err
			}
		}
	}
	_, err := os.Stat(path.Join(dir, "manager"))
	return err
}
