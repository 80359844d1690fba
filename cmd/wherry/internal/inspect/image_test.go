// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"slices"
	"strings"
	"testing"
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
