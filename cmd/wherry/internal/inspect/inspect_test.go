// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"slices"
	"strings"
	"testing"
)

// Project searches a project for lines that the user has to change after a migration. Most of its
// findings begin with "file:line".

// The values of Project's second argument: whether Wherry comes from a local checkout.
const forCheckout, forRelease = true, false

const importsEnvtest = `package x; import _ "sigs.k8s.io/controller-runtime/pkg/envtest"`

// Each outdated line is reported once. The last two statements of main.go need no change.
func TestInspect(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "/somewhere")
	project := files{
		"Makefile": "test:\n" +
			"\tKUBEBUILDER_ASSETS=x go test ./...\n" +
			"ENVTEST_VERSION ?= $(shell go list -m sigs.k8s.io/controller-runtime)\n",
		"Dockerfile": "FROM golang\n# go build\nCOPY go.* .\nRUN go mod download\n",
		"main.go": `package main
import (
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllertest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	logf "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)
func main() {
	logf.Log = logf.Log.WithName("x")
	envtest.DefaultKubeAPIServerFlags = nil
	_ = ctrl.Options{LeaderElectionResourceLockInterface: nil}
	env.BinaryAssetsDirectory = "bin"
	ctrl.NewWebhookManagedBy(mgr).For(&v1.Memo{}).
		WithValidator(v).
		WithCustomPath("/x")
	conversion.NewWebhookHandler(scheme)
	_ = controllertest.FakeInformer{Synced: true}
	ctrl.NewWebhookManagedBy(mgr, &v1.Memo{}).WithValidator(v)
	time.Local = nil
}`,
	}

	result := inspectFiles(t, project, forCheckout)

	want := []string{
		"KUBEBUILDER_ASSETS is set",
		"Dockerfile:4: the container",
		"Dockerfile:4: remove",
		"Makefile:3: the controller-runtime version",
		"Makefile:2: KUBEBUILDER_ASSETS",
		"main.go:10: assigning to log.Log",
		"main.go:11: assigning to envtest.Default",
		"main.go:12: wrap a client-go lock",
		"main.go:13: BinaryAssetsDirectory",
		"main.go:14: use ctrl.NewWebhookManagedBy(mgr, &v1.Memo{}), and remove .For(&v1.Memo{})",
		"main.go:15: use WithCustomValidator",
		"main.go:16: use WithDefaulterCustomPath",
		"main.go:17: pass mgr.GetConverterRegistry()",
		"main.go:18: use controllertest.NewFakeInformer",
	}
	if got := slices.Concat(result.Findings, result.Edits); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("findings and edits = %q, want them to begin with %q", got, want)
	}
}

// A call that already has the new arguments needs no edit, even while other code does not compile.
func TestChangedArguments(t *testing.T) {
	const header = `package x; import (
		"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
		"sigs.k8s.io/controller-runtime/pkg/controller"
		logf "sigs.k8s.io/controller-runtime/pkg/log"
	); var _ = `
	for call, want := range map[string]string{
		"controller.NewUnmanaged(name, mgr, options)":             "x.go:5: remove the argument mgr",
		"controller.NewTypedUnmanaged[key](name, r.mgr, options)": "x.go:5: remove the argument r.mgr",
		"logf.NewKubeAPIWarningLogger(logger, options)":           "x.go:5: remove the first argument",
		"apiutil.RESTClientForGVK(kind, true, config, codecs, c)": "x.go:5: pass true twice",

		"controller.NewUnmanaged(name, options)":                        "",
		"other.NewUnmanaged(name, mgr, options)":                        "",
		"logf.NewKubeAPIWarningLogger(options)":                         "",
		"apiutil.RESTClientForGVK(kind, true, true, config, codecs, c)": "",
	} {
		t.Run(call, func(t *testing.T) {
			edits := inspectFiles(t, files{"x.go": header + call}, forRelease).Edits

			wantPrefix(t, strings.Join(edits, "\n"), want)
		})
	}
}

// Project reports test and build setup that a migration affects, but not lines that only look like it.
func TestFindingsAroundTheCode(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const suite = "package x; import \"sigs.k8s.io/controller-runtime/pkg/envtest\"\n"
	tests := map[string]struct {
		project files
		want    string // the start of the findings, or empty for none
	}{
		// Setup that selects envtest's binaries.
		"setup-envtest": {
			project: files{"Makefile": `eval "$$(setup-envtest use -p env)"`},
			want:    "Makefile:1: KUBEBUILDER_ASSETS",
		},
		"setup-envtest in a variable": {
			project: files{"test.sh": `eval "$($ENVTEST use 1.34 --print=env)"`},
			want:    "test.sh:1: KUBEBUILDER_ASSETS",
		},
		"Setenv": {
			project: files{"x.go": `package x; var _ = os.Setenv("KUBEBUILDER_ASSETS", dir)`},
			want:    "x.go:1: KUBEBUILDER_ASSETS",
		},
		"download": {
			project: files{"x.go": suite + `var _ = envtest.Environment{DownloadBinaryAssets: true}`},
			want:    "x.go:2: DownloadBinaryAssets",
		},
		"mkdir is harmless":  {project: files{"test.sh": `mkdir -p env`}},
		"Getenv is harmless": {project: files{"x.go": suite + `var _ = os.Getenv("KUBEBUILDER_ASSETS")`}},

		// Ways to read controller-runtime's version that would pick up the replace directive.
		"sed": {
			project: files{"tools.mk": `V = $(shell sed -n 's/.*\/controller-runtime //p' go.mod)`},
			want:    "tools.mk:1: the controller-runtime version",
		},
		"go list": {
			project: files{"Makefile": `V = $(shell $(GO) list -m sigs.k8s.io/controller-runtime)`},
			want:    "Makefile:1: the controller-runtime version",
		},
		"gomodver": {
			project: files{"Makefile": `V = $(call gomodver,sigs.k8s.io/controller-runtime)`},
			want:    "Makefile:1: the controller-runtime version",
		},
		"go list of the replacement": {
			project: files{
				"Makefile": `V = $(shell go list -m -f '{{with .Replace}}{{.Version}}{{end}}' ` +
					`sigs.k8s.io/controller-runtime)`,
			},
			want: "Makefile:1: the controller-runtime version",
		},
		"go list of the requirement is harmless": {
			project: files{"Makefile": `V = $(shell go list -m -f '{{ .Version }}' sigs.k8s.io/controller-runtime)`},
		},

		// Container builds, which cannot see the checkout.
		"make is installed and then run": {
			project: files{"Dockerfile": "FROM golang\nCOPY . .\nRUN apk add make git\nRUN CGO_ENABLED=0 make manager"},
			want:    "Dockerfile:4: the container",
		},
		"go install": {
			project: files{"Containerfile": "FROM golang\nCOPY . .\nRUN go install ./cmd"},
			want:    "Containerfile:3: the container",
		},
		"make after cd": {
			project: files{"manager.Dockerfile": "FROM golang\nCOPY . /src\nRUN cd /src && make"},
			want:    "manager.Dockerfile:3: the container",
		},
		"cargo is harmless": {project: files{"Dockerfile": "FROM rust\nCOPY . .\nRUN cargo build"}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			findings := inspectFiles(t, tc.project, forCheckout).Findings
			wantPrefix(t, strings.Join(findings, "\n"), tc.want)
		})
	}
}

// Wherry's envtest runs built-in controllers. Only its users are told how to turn them off.
func TestMigrateNamesTheControllersOfEnvtest(t *testing.T) {
	withEnvtest := inspectFiles(t, files{"x_test.go": importsEnvtest}, forRelease)
	withoutEnvtest := inspectFiles(t, files{"x_test.go": "package x\n"}, forRelease)

	wantContains(t, withEnvtest.EnvtestAdvice(), "WHERRY_WITHOUT_CONTROLLERS=all")
	wantNotContains(t, withoutEnvtest.EnvtestAdvice(), "WHERRY_WITHOUT_CONTROLLERS=all")
}

func TestMigrateNamesTheServiceAccountAndTheVersion(t *testing.T) {
	advice := inspectFiles(t, files{"x_test.go": importsEnvtest}, forRelease).EnvtestAdvice()

	wantContains(t, advice, "WHERRY_WITHOUT_CONTROLLERS=serviceaccount,garbagecollector")
	wantContains(t, advice, "a different version of Kubernetes")
}

// A client-go lock for leader election needs Wherry's adapter. Once it has that, the finding goes.
func TestWrappedLockIsNotListed(t *testing.T) {
	t.Setenv("KUBEBUILDER_ASSETS", "")
	const (
		header         = `package x; import ctrl "sigs.k8s.io/controller-runtime";`
		useLock        = `var _ = ctrl.Options{LeaderElectionResourceLockInterface: lock};`
		importClientGo = `import "k8s.io/client-go/tools/leaderelection/resourcelock";`
		importAdapter  = `import adapter "github.com/wherry-dev/wherry/manager/leaderelection/resourcelock";`
		wrapLock       = `var lock = adapter.New(theirs)`
	)
	tests := map[string]struct {
		project      files
		wantFindings int
	}{
		"not wrapped": {
			project:      files{"a.go": header + importClientGo + useLock + "var lock, _ = resourcelock.New()"},
			wantFindings: 1,
		},
		"wrapped": {project: files{"a.go": header + importAdapter + useLock + wrapLock}},
		"wrapped in another file": {
			project: files{"a.go": header + useLock, "b.go": "package x;" + importAdapter + wrapLock},
		},
	}
	for name, tc := range tests {
		if got := inspectFiles(t, tc.project, forCheckout).Findings; len(got) != tc.wantFindings {
			t.Errorf("%s: findings = %q, want %d of them", name, got, tc.wantFindings)
		}
	}
}

// An edit in a file that the compiler skips is a finding, which is shown even if the project builds.
func TestEditsInSkippedFiles(t *testing.T) {
	const code = `package x
import ctrl "sigs.k8s.io/controller-runtime"
var _ = ctrl.NewWebhookManagedBy(mgr)`
	tests := map[string]struct {
		file, header string
		wantFinding  bool
	}{
		"no tag":         {file: "x.go"},
		"tag":            {file: "e2e/x_test.go", header: "//go:build e2e\n\n", wantFinding: true},
		"satisfied tag":  {file: "x.go", header: "//go:build !e2e\n\n"},
		"other system":   {file: "x_plan9.go", wantFinding: true},
		"never compiled": {file: "_x.go"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			result := inspectFiles(t, files{tc.file: tc.header + code}, forRelease)

			with, without := result.Edits, result.Findings
			if tc.wantFinding {
				with, without = without, with
			}
			wantContains(t, strings.Join(with, "\n"), "remove .For(")
			wantNotContains(t, strings.Join(without, "\n"), "remove .For(")
		})
	}
}
