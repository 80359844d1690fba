// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestPackageThatKubernetesHasRemoved(t *testing.T) {
	proxy := publish(t)
	t.Setenv("GOTOOLCHAIN", "local")
	const removed, imports = "k8s.io/api/autoscaling/v2beta2", "\n\nimport _ \"k8s.io/api/autoscaling/v2beta2\"\n"
	add := func(at, mod string, code files) {
		m := splitModule(at)
		code["go.mod"] = "module " + m.Path + "\n" + mod
		serve(t, proxy, m, time.Time{}, code)
	}
	add("example.com/scaler@v1.0.0", "go 1.24.0\nrequire k8s.io/api v0.36.0", files{"x.go": "package x" + imports})
	add("k8s.io/api@v0.36.0", "go 1.24.0", files{"x.go": "package x", "autoscaling/v2beta2/x.go": "package x"})
	add("k8s.io/api@v0.37.0", "go 1.24.0", files{"x.go": "package x"})
	to := checkout(t, t.TempDir())
	cases := []struct {
		want string
		code files
	}{
		{"a.go:3: " + removed, files{"a.go": "package main" + imports}},
		{"e2e/a_test.go:3: " + removed, files{"e2e/a_test.go": "package e2e" + imports}},
		{"a.go:5: " + removed, files{"a.go": "//go:build e2e\n\npackage main" + imports}},
		{"go mod why " + removed, files{"a.go": `package main; import _ "example.com/scaler"`}},
	}
	// The go command looks for the package in the latest version, and fails in another way if that needs a newer Go.
	for patch, latestNeeds := range []string{"go 1.24.0", "go 1.999.0"} {
		add(fmt.Sprint("k8s.io/api@v0.38.", patch), latestNeeds, files{"x.go": "package x"})
		for _, c := range cases {
			dir := operator(t, t.TempDir())
			goIn(t, dir, "get k8s.io/api@v0.36.0")
			goIn(t, write(t, dir, c.code), "mod tidy")
			before := read(t, dir)
			var said strings.Builder
			err := Run(t.Context(), &said, to, dir)
			contains(t, fmt.Sprint(err), "nothing was changed", "Kubernetes 1.37", c.want)
			unchanged(t, dir, before)
		}
		// In a workspace, tidy passes over what it cannot find.
		dir := operator(t, t.TempDir())
		goIn(t, dir, "get k8s.io/api@v0.36.0")
		write(t, dir, files{"a.go": "package main" + imports + `import _ "k8s.io/api"`, "go.work": "go 1.24.0\nuse .\n"})
		var said strings.Builder
		err := Run(t.Context(), &said, to, dir)
		contains(t, fmt.Sprint(&said, err), "a.go:3: ", removed, "use another version of")
	}
}
