// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

// A vendored project is told to edit only what keeps its image build from using vendor.
func TestEditsForAnImage(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const copyAll = "COPY . .\nRUN go build"
	includeVendor := []string{".dockerignore: add"}
	tests := map[string]struct {
		dockerfile, ignore string
		want               []string // the start of each finding
	}{
		"COPY with a flag":  {dockerfile: "COPY --chown=1:1 ./ /src\nRUN go build"},
		"COPY in JSON form": {dockerfile: "COPY [\"vendor/\", \"vendor/\"]\nRUN make"},
		"bind mount":        {dockerfile: "RUN --mount=type=bind,target=. go build"},
		"one COPY for two builds, above a continued line": {
			dockerfile: "COPY ./cmd cmd\nRUN true && \\\r\n  go build\nRUN go build",
			want:       []string{"Dockerfile:2: add `COPY vendor/"},
		},
		"download into a cache mount": {
			dockerfile: "RUN --mount=type=cache,target=/go go mod download -x\n" + copyAll,
			want:       []string{"Dockerfile:1: remove `go mod download`"},
		},
		"other files ignored":   {dockerfile: copyAll, ignore: "bin/\n# vendor\n*.md\n"},
		"vendor ignored":        {dockerfile: copyAll, ignore: "/vendor/\n", want: includeVendor},
		"vendor included again": {dockerfile: copyAll, ignore: "*\n!vendor/**\n"},
		"vendor partly ignored": {dockerfile: copyAll, ignore: "*\n!vendor\n**/*.md\n", want: includeVendor},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			project := files{"Dockerfile": tc.dockerfile, ".dockerignore": tc.ignore, "vendor/modules.txt": ""}

			got := inspectFiles(t, project, forCheckout).Findings

			if !slices.EqualFunc(got, tc.want, strings.HasPrefix) {
				t.Errorf("findings = %q, want them to begin with %q", got, tc.want)
			}
		})
	}
}

// A module that a Dockerfile creates with go mod init does not use Wherry, and the edits for a vendor
// directory would break its build. The parts that build the project's module still need them.
func TestAnotherModuleInAnImage(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const (
		from          = "FROM golang:1.25\n"
		buildsOther   = "RUN go mod init example.com/tool\nRUN go mod tidy\nRUN go build -mod=mod\n"
		buildsProject = "COPY go.mod go.sum ./\nRUN go mod download\nCOPY . .\nRUN go build\n"
	)
	tests := map[string]struct {
		dockerfile string
		want       []string // the start of each finding
	}{
		"only another module": {dockerfile: from + "COPY main.go .\n" + buildsOther},
		"in one instruction":  {dockerfile: from + "RUN go mod init tool && \\\n  go mod tidy && go build\n"},
		"sources copied later": {
			dockerfile: from + "RUN go mod init tool\nCOPY . .\nRUN go mod tidy && go build\n",
		},
		"in a stage that is based on it": {
			dockerfile: "FROM golang:1.25 AS Tool\nRUN go mod init tool\nFROM tool\nRUN go mod tidy\n",
		},
		"project in a later stage": {
			dockerfile: from + buildsOther + "FROM golang:1.26\nCOPY . .\nRUN go mod download\n",
			want:       []string{"Dockerfile:7: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"project in an earlier stage": {
			dockerfile: from + buildsProject + "FROM golang:1.26\n" + buildsOther,
			want:       []string{"Dockerfile:3: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"project later in the same stage": {
			dockerfile: from + buildsOther + buildsProject,
			want:       []string{"Dockerfile:6: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"project earlier in the same instruction": {
			dockerfile: from + "COPY . .\nRUN go mod download && cd /tool && go mod init tool && go mod tidy\n",
			want:       []string{"Dockerfile:3: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"project in another working directory": {
			dockerfile: from + "WORKDIR /tool\n" + buildsOther + "WORKDIR /tools-operator\nCOPY . .\nRUN go mod download\n",
			want:       []string{"Dockerfile:8: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"project in a directory that starts with a variable": {
			dockerfile: from + "WORKDIR /tool\n" + buildsOther + "WORKDIR $GOPATH/src/operator\nCOPY . .\nRUN go mod download\n",
			want:       []string{"Dockerfile:8: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"project after a module that is entered with cd": {
			dockerfile: from + "COPY . .\nRUN cd $(mktemp -d) && go mod init tool && go mod tidy\nRUN go mod download\n",
			want:       []string{"Dockerfile:4: remove `go mod download`", "Dockerfile:1: Go 1.25 is too old"},
		},
		"another module that is entered again": {
			dockerfile: from + "RUN cd /tool && go mod init tool\nRUN cd /tool; go mod tidy\nWORKDIR /tool/\nWORKDIR cmd\nRUN go mod tidy\n",
		},
		"another module that is left after its build": {
			dockerfile: from + "RUN go mod init tool\nRUN go mod tidy && go build -o /out && cd /out\n",
		},
		"go mod init only in comments": {
			dockerfile: from + "# RUN go mod init tool\nRUN true # go mod init tool\nCOPY . .\nRUN go mod tidy\n",
			want:       []string{"Dockerfile:5: remove `go mod tidy`", "Dockerfile:1: Go 1.25 is too old"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			project := files{"Dockerfile": tc.dockerfile, "vendor/modules.txt": ""}
			mod := &modfile.File{Go: &modfile.Go{Version: "1.26.0"}}

			code := inspectFiles(t, project, forCheckout)

			got := slices.Concat(code.Findings, code.OldToolchains(mod))
			if !slices.EqualFunc(got, tc.want, strings.HasPrefix) {
				t.Errorf("findings = %q, want them to begin with %q", got, tc.want)
			}
		})
	}
}
