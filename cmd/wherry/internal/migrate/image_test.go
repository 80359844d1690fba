// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// TestAdviceBuildsTheImage follows the advice of a migration, and replays the Dockerfile where there is no checkout.
func TestAdviceBuildsTheImage(t *testing.T) {
	publish(t)
	const modulesFirst = "FROM golang:1.26\nCOPY go.mod go.mod\nCOPY go.sum go.sum\nRUN go mod download\n"
	for name, container := range map[string]files{
		"all but Go is ignored": {
			"Dockerfile": modulesFirst + "COPY . .\nRUN go build -o manager main.go\n", ".dockerignore": "**\n!**/*.go\n**/*_test.go\n!go.mod\n!go.sum\n",
		},
		"files are copied by name": {"Dockerfile": modulesFirst + "COPY main.go main.go\nRUN go build -mod=readonly -o manager main.go\n", ".dockerignore": "bin/\n"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, to := operator(t, write(t, t.TempDir(), container)), checkout(t, t.TempDir())
			write(t, to.Checkout, files{"page.go": "package x\nimport _ \"embed\"\n//go:embed page.html\nvar page string", "page.html": "<p>"})
			said := run(t, to, dir)
			contains(t, said, "Run `go mod vendor`")
			goIn(t, dir, "mod vendor")
			advised := follow(read(t, dir), said)
			if said := run(t, to, write(t, dir, advised)); strings.Contains(said, "To do") {
				t.Errorf("advice is left:\n%s", said)
			}
			must(t, os.RemoveAll(to.Checkout))
			t.Setenv("GOPROXY", "off")
			t.Setenv("GOMODCACHE", t.TempDir())
			if replay(t, container["Dockerfile"], visible(advised, container[".dockerignore"])) == nil {
				t.Error("the image builds without the edits")
			}
			must(t, replay(t, advised["Dockerfile"], visible(advised, advised[".dockerignore"])))
		})
	}
}

// follow makes the edits that a migration has listed.
func follow(project files, said string) files {
	lines := strings.Split(project["Dockerfile"], "\n")
	for _, edit := range regexp.MustCompile("- Dockerfile:(\\d+): (add|remove) `(.*?)`").FindAllStringSubmatch(said, -1) {
		n, _ := strconv.Atoi(edit[1]) // only digits
		if edit[2] == "add" {
			lines[n-1] = edit[3] + "\n" + lines[n-1]
		} else {
			lines[n-1] = strings.TrimSuffix(strings.Replace(lines[n-1], edit[3], "", 1), "RUN ")
		}
	}
	project["Dockerfile"] = strings.Join(lines, "\n")
	if edit := regexp.MustCompile("- .dockerignore: add `(.*?)` as the last line").FindStringSubmatch(said); edit != nil {
		project[".dockerignore"] += edit[1] + "\n"
	}
	return project
}

// visible returns the files that Docker sends to a build. The last pattern that matches a file or one of its folders decides.
func visible(project files, ignore string) files {
	toRegexp := strings.NewReplacer("**/", "(.*/)?", "**", ".*", "*", "[^/]*", ".", `\.`)
	sent := maps.Clone(project)
	for line := range strings.FieldsSeq(ignore) {
		pattern, included := strings.CutPrefix(line, "!")
		matches := regexp.MustCompile("^" + toRegexp.Replace(path.Clean(pattern)) + "(/|$)").MatchString
		for name, text := range project {
			if matches(name) && included {
				sent[name] = text
			} else if matches(name) {
				delete(sent, name)
			}
		}
	}
	return sent
}

// replay carries out COPY and RUN in an empty folder. Each COPY must keep the name of its source.
func replay(t *testing.T, dockerfile string, sent files) error {
	dir := t.TempDir()
	for line := range strings.Lines(dockerfile) {
		switch verb, rest, _ := strings.Cut(line, " "); verb {
		case "COPY":
			source := path.Clean(strings.Fields(rest)[0])
			for name, text := range sent {
				if source == "." || strings.HasPrefix(name+"/", source+"/") {
					write(t, dir, files{name: text})
				}
			}
		case "RUN":
			if _, err := tool.Run(t.Context(), dir, "sh", "-c", rest); err != nil {
				return err
			}
		}
	}
	_, err := os.Stat(path.Join(dir, "manager"))
	return err
}

func TestEditsForAnImage(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const whole = "COPY . .\nRUN go build"
	for _, c := range []struct {
		dockerfile, ignore string
		want               []string
	}{
		{"COPY --chown=1:1 ./ /src\nRUN go build", "", nil},
		{"COPY [\"vendor/\", \"vendor/\"]\nRUN make", "", nil},
		{"RUN --mount=type=bind,target=. go build", "", nil},
		{"COPY ./cmd cmd\nRUN true && \\\r\n  go build\nRUN go build", "", []string{"Dockerfile:2: add `COPY vendor/"}},
		{"RUN --mount=type=cache,target=/go go mod download -x\n" + whole, "", []string{"Dockerfile:1: remove `go mod download`"}},
		{whole, "bin/\n# vendor\n*.md\n", nil},
		{whole, "/vendor/\n", []string{".dockerignore: add"}},
		{whole, "*\n!vendor/**\n", nil},
		{whole, "*\n!vendor\n**/*.md\n", []string{".dockerignore: add"}},
	} {
		in, err := inspect(write(t, t.TempDir(), files{"Dockerfile": c.dockerfile, ".dockerignore": c.ignore, "vendor/modules.txt": ""}), true)
		must(t, err)
		if !slices.EqualFunc(in.findings, c.want, strings.HasPrefix) {
			t.Errorf("%q: got %q", c, in.findings)
		}
	}
}
