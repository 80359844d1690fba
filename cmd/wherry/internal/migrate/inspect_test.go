// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"strings"
	"testing"
)

func TestFindingsAroundTheCode(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const suite = "package x; import \"sigs.k8s.io/controller-runtime/pkg/envtest\"\n"
	for _, c := range []struct{ file, text, want string }{
		{"Makefile", `eval "$$(setup-envtest use -p env)"`, "Makefile:1: KUBEBUILDER_ASSETS"},
		{"test.sh", `eval "$($ENVTEST use 1.34 --print=env)"`, "test.sh:1: KUBEBUILDER_ASSETS"},
		{"test.sh", `mkdir -p env`, ""},
		{"x.go", `package x; var _ = os.Setenv("KUBEBUILDER_ASSETS", dir)`, "x.go:1: KUBEBUILDER_ASSETS"},
		{"x.go", suite + `var _ = os.Getenv("KUBEBUILDER_ASSETS")`, ""},
		{"x.go", suite + `var _ = envtest.Environment{DownloadBinaryAssets: true}`, "x.go:2: DownloadBinaryAssets"},
		{"tools.mk", `V = $(shell sed -n 's/.*\/controller-runtime //p' go.mod)`, "tools.mk:1: the controller-runtime version"},
		{"Makefile", `V = $(shell $(GO) list -m sigs.k8s.io/controller-runtime)`, "Makefile:1: the controller-runtime version"},
		{"Makefile", `V = $(call gomodver,sigs.k8s.io/controller-runtime)`, "Makefile:1: the controller-runtime version"},
		{"Makefile", `V = $(shell go list -m -f '{{with .Replace}}{{.Version}}{{end}}' sigs.k8s.io/controller-runtime)`,
			"Makefile:1: the controller-runtime version"},
		{"Makefile", `V = $(shell go list -m -f '{{ .Version }}' sigs.k8s.io/controller-runtime)`, ""},
		{"Dockerfile", "FROM golang\nRUN apk add make git\nRUN CGO_ENABLED=0 make manager", "Dockerfile:3: the container"},
		{"Containerfile", "FROM golang\nRUN go install ./cmd", "Containerfile:2: the container"},
		{"manager.Dockerfile", "FROM golang\nRUN cd /src && make", "manager.Dockerfile:2: the container"},
		{"Dockerfile", "FROM rust\nRUN cargo build", ""},
	} {
		in, err := inspect(write(t, t.TempDir(), files{c.file: c.text}), true)
		must(t, err)
		if got := strings.Join(in.findings, "\n"); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.text, got, c.want)
		}
	}
}

func TestGoThatIsTooOld(t *testing.T) {
	publish(t)
	dir := operator(t, write(t, t.TempDir(), files{
		"Dockerfile":               "FROM example.com/golang:1.25.3-alpine\nFROM golang:1.26\n# FROM golang:1.20\n",
		"auto.Dockerfile":          "FROM golang:1.24\nENV GOTOOLCHAIN=auto\n",
		"Makefile":                 "HUGO_VERSION = 1.2\nGO_VERSION ?= 1.24\n",
		".github/workflows/ci.yml": "go-version: '1.25.x'\ngo-version: 1.27.1\ngo-version: 1.9\ngo-version: '>=1.24'\n",
	}))
	said := run(t, checkout(t, t.TempDir()), dir)
	contains(t, said, "Dockerfile:1: Go 1.25 is too old for go.mod: use 1.26.0 or later", "Makefile:2: Go 1.24", "ci.yml:1: Go 1.25", "ci.yml:3: Go 1.9")
	if strings.Count(said, "too old") != 4 {
		t.Error(said)
	}
}

func TestMigrateNamesTheServiceAccountAndTheVersion(t *testing.T) {
	in, err := inspect(write(t, t.TempDir(), files{"x_test.go": `package x; import _ "sigs.k8s.io/controller-runtime/pkg/envtest"`}), false)
	must(t, err)
	contains(t, in.envtestAdvice(), "WHERRY_WITHOUT_CONTROLLERS=serviceaccount,garbagecollector", "a different version of Kubernetes")
}

func TestWrappedLockIsNotListed(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const (
		header   = `package x; import ctrl "sigs.k8s.io/controller-runtime";`
		clientGo = `import "k8s.io/client-go/tools/leaderelection/resourcelock";`
		adapter  = `import adapter "github.com/wherry-dev/wherry/manager/leaderelection/resourcelock";`
		options  = `var _ = ctrl.Options{LeaderElectionResourceLockInterface: lock};`
		wrapped  = `var lock = adapter.New(theirs)`
	)
	for name, c := range map[string]struct {
		project files
		want    int
	}{
		"not wrapped":             {files{"a.go": header + clientGo + options + "var lock, _ = resourcelock.New()"}, 1},
		"wrapped":                 {files{"a.go": header + adapter + options + wrapped}, 0},
		"wrapped in another file": {files{"a.go": header + options, "b.go": "package x;" + adapter + wrapped}, 0},
	} {
		in, err := inspect(write(t, t.TempDir(), c.project), true)
		must(t, err)
		if len(in.findings) != c.want {
			t.Errorf("%s: got the findings %q, want %d", name, in.findings, c.want)
		}
	}
}
