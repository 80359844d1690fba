// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"fmt"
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
		"COPY in JSON form": {dockerfile: "FROM golang\nCOPY [\"vendor/\", \"vendor/\"]\nRUN make"},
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

// Only an instruction that can compile the project's module needs its vendor directory.
func TestWhichInstructionBuildsTheProject(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const copyAndMake = "COPY src src\nRUN make\n"
	tests := map[string]struct {
		dockerfile string
		wantLine   int // of the first build, or 0 if there is none
	}{
		"make in a Python image":        {dockerfile: "FROM python:3.14\nENV GOOGLE_CLOUD=1\n" + copyAndMake},
		"make in a variable image":      {dockerfile: "ARG BASE=python\nFROM $BASE\n" + copyAndMake},
		"make as a package":             {dockerfile: "FROM golang\nCOPY src src\nRUN apk add gcc=15 make git\n"},
		"a script that is named make-":  {dockerfile: "FROM golang\nCOPY src src\nRUN make-certs.sh\n"},
		"make in a clone":               {dockerfile: "FROM golang\nRUN git clone $URL tool && cd tool && make\n"},
		"go build in a clone":           {dockerfile: "FROM golang\nRUN git clone $URL .\nRUN go mod download && go build\n"},
		"make in a stage after Go's":    {dockerfile: "FROM golang\nFROM gcc\n" + copyAndMake},
		"make in a stage before Go's":   {dockerfile: "FROM gcc\n" + copyAndMake + "FROM golang\n" + copyAndMake, wantLine: 6},
		"make in a stage based on Go's": {dockerfile: "FROM golang AS base\nFROM base\n" + copyAndMake, wantLine: 4},
		"Go's image in a variable":      {dockerfile: "ARG BASE=golang:1.27\nFROM ${BASE}\n" + copyAndMake, wantLine: 4},
		"another image with Go":         {dockerfile: "FROM ubi9/go-toolset\n" + copyAndMake, wantLine: 3},
		"Go as a package":               {dockerfile: "FROM alpine\nRUN apk add go\n" + copyAndMake, wantLine: 4},
		"only go.mod reveals Go":        {dockerfile: "FROM builder\nCOPY go.mod .\n" + copyAndMake, wantLine: 4},
		"make after a mount and flags": {
			dockerfile: "FROM golang\nCOPY src src\nRUN --mount=type=cache,target=/root LDFLAGS=\"-s -w\" make build\n", wantLine: 3,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			project := files{"Dockerfile": tc.dockerfile, "vendor/modules.txt": ""}

			got := inspectFiles(t, project, forCheckout).Findings

			var want []string
			if tc.wantLine > 0 {
				want = []string{fmt.Sprintf("Dockerfile:%d: add `COPY vendor/ vendor/` above this line", tc.wantLine)}
			}
			if !slices.Equal(got, want) {
				t.Errorf("findings = %q, want %q", got, want)
			}
		})
	}
}

// A migration does not affect the image of a nested module that has nothing to do with the operator.
func TestImageOfANestedModule(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	for goMod, wantAdvice := range map[string]bool{
		"require example.com/lib v1.0.0":                 false,
		"require sigs.k8s.io/controller-runtime v0.25.3": true,
		"replace example.com/operator => ../":            true,
	} {
		project := files{
			"sidecar/go.mod":           "module example.com/sidecar\n" + goMod,
			"sidecar/build/Dockerfile": "FROM golang:1.25\nCOPY . .\nRUN go mod download\n",
		}

		code := inspectFiles(t, project, forCheckout)

		got := slices.Concat(code.Findings, code.OldToolchains(&modfile.File{Go: &modfile.Go{Version: "1.27.0"}}))
		if hasAdvice := len(got) > 0; hasAdvice != wantAdvice {
			t.Errorf("with %q in go.mod, findings = %q, want some: %t", goMod, got, wantAdvice)
		}
	}
}
