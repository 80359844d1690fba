// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// If the project imports a package that Wherry's Kubernetes no longer has, the migration names the
// import instead of passing on the go command's misleading error.
func TestPackageThatKubernetesHasRemoved(t *testing.T) {
	const (
		removed       = "k8s.io/api/autoscaling/v2beta2" // in v0.36, but not in v0.37
		importRemoved = "\n\nimport _ \"" + removed + "\"\n"
	)
	proxy := setUpProxy(t)
	t.Setenv("GOTOOLCHAIN", "local")
	const apiGoMod = "module k8s.io/api\ngo 1.24.0"
	addToProxy(t, proxy, "k8s.io/api@v0.36.0", files{
		"go.mod": apiGoMod, "x.go": "package x", "autoscaling/v2beta2/x.go": "package x",
	})
	addToProxy(t, proxy, "k8s.io/api@v0.37.0", files{"go.mod": apiGoMod, "x.go": "package x"})
	addToProxy(t, proxy, "example.com/scaler@v1.0.0", files{
		"go.mod": "module example.com/scaler\ngo 1.24.0\nrequire k8s.io/api v0.36.0",
		"x.go":   "package x" + importRemoved,
	})
	wherry := newCheckout(t, t.TempDir())

	tests := map[string]struct {
		code     files
		wantHint string // precedes the package in the error
	}{
		"code":      {code: files{"a.go": "package main" + importRemoved}, wantHint: "a.go:3: "},
		"test":      {code: files{"e2e/a_test.go": "package e2e" + importRemoved}, wantHint: "e2e/a_test.go:3: "},
		"build tag": {code: files{"a.go": "//go:build e2e\n\npackage main" + importRemoved}, wantHint: "a.go:5: "},
		"library":   {code: fileImporting("example.com/scaler"), wantHint: "go mod why "},
	}
	// The go command looks for the package in the latest k8s.io/api. It fails differently if that
	// needs a newer Go.
	for _, latest := range []struct{ version, goLine string }{
		{version: "v0.38.0", goLine: "go 1.24.0"},
		{version: "v0.38.1", goLine: "go 1.999.0"},
	} {
		addToProxy(t, proxy, "k8s.io/api@"+latest.version, files{
			"go.mod": "module k8s.io/api\n" + latest.goLine, "x.go": "package x",
		})

		for name, tc := range tests {
			t.Run(name+" with "+latest.goLine, func(t *testing.T) {
				dir := newOperatorWithOldAPI(t, tc.code)
				runGo(t, dir, "mod tidy")
				before := readFiles(t, dir)

				err := Run(t.Context(), io.Discard, wherry, dir)

				wantErrorContains(t, err, "nothing was changed", "Kubernetes 1.37", tc.wantHint+removed)
				wantUnchanged(t, dir, before)
			})
		}

		// In a workspace, tidy skips what it cannot find, so the advice may be in the output instead.
		t.Run("workspace with "+latest.goLine, func(t *testing.T) {
			dir := newOperatorWithOldAPI(t, files{
				"a.go":    "package main" + importRemoved + `import _ "k8s.io/api"`,
				"go.work": "go 1.24.0\nuse .\n",
			})

			var output strings.Builder
			err := Run(t.Context(), &output, wherry, dir)

			wantContains(t, fmt.Sprint(&output, err), "a.go:3: ", removed, "use another version of")
		})
	}
}

func newOperatorWithOldAPI(t *testing.T, extra files) string {
	t.Helper()
	dir := newOperator(t, t.TempDir())
	runGo(t, dir, "get k8s.io/api@v0.36.0")
	return writeFiles(t, dir, extra)
}
