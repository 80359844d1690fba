// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

var (
	update = flag.Bool("update", false, "write examples/operator from the templates")
	backup = Options{Module: "github.com/you/backup", Group: "storage.acme.io", Kind: "Backup", Webhooks: true}
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func checkout(t *testing.T) origin.Origin {
	t.Helper()
	from, err := origin.Find()
	must(t, err)
	return from
}

// written returns the folder of a new project on which no tool has run.
func written(t *testing.T, from origin.Origin, o Options) string {
	t.Helper()
	p := newProject(t.TempDir())
	must(t, p.begin(from, o))
	must(t, p.flush())
	return p.dir
}

// contents returns the files below dir, and its folders with a slash at the end.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case slices.Contains([]string{"bin", "dist", ".wherry"}, name):
			return fs.SkipDir
		case entry.IsDir():
			all[name+"/"] = ""
			return nil
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		all[name] = string(text)
		return err
	}))
	return all
}

func wantLine(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v, want one line with %q", err, want)
	}
}

// TestExample compares examples/operator with a new project. test/release checks what make generate adds.
func TestExample(t *testing.T) {
	from := checkout(t)
	dir := filepath.Join(from.Checkout, "examples", "operator")
	got := contents(t, dir)
	want := contents(t, written(t, from, Options{Module: origin.Root + "/examples/operator", Group: "web.example.com", Kind: "Website", Webhooks: true}))
	for _, name := range append(generatedFiles(dir), "go.mod", "go.sum") {
		delete(got, name)
		delete(want, name)
	}
	const header = "hack/boilerplate.go.txt" // the example has the repository's
	for name, text := range want {
		text = strings.Replace(text, want[header], got[header], 1)
		if got[name] != text && *update {
			must(t, replaceFile(filepath.Join(dir, name), []byte(text)))
		} else if got[name] != text {
			t.Errorf("%s differs from its template: change that, and run this test with -update", name)
		}
	}
	for name, text := range got {
		if text != "" && want[name] == "" {
			t.Errorf("%s is in no template", name)
		}
	}
}

// Each of these packages links all API groups of Kubernetes, which adds about 10 MB.
func TestExampleLinksOnlyItsAPIGroups(t *testing.T) {
	linked, err := tool.Run(t.Context(), filepath.Join(checkout(t).Checkout, "examples", "operator"), "go", "list", "-deps", "./cmd")
	must(t, err)
	if found := regexp.MustCompile(`k8s.io/client-go/(kubernetes|applyconfigurations|discovery)\S*`).FindString(linked); found != "" {
		t.Errorf("the operator links %s", found)
	}
}

func TestNames(t *testing.T) {
	foreign := regexp.MustCompile(`(?i)website|\bweb\.|operator-|examples/operator|<no value>|latest upgrade|Wherry Authors|Apache`)
	for _, c := range []struct{ module, group, kind, project, crd string }{
		{"example.com/you/Net_Box/v2", "3.example.org", "IPPool2", "net-box", "3.example.org_ippool2s"},
		{"box", "acme.io", "Box", "box", "acme.io_boxes"},
		{"a.io/vault", "my-apps.acme.io", "BackupPolicy", "vault", "my-apps.acme.io_backuppolicies"},
	} {
		files := contents(t, written(t, origin.Origin{Version: "v0.1.0"}, Options{Module: c.module, Group: c.group, Kind: c.kind, Webhooks: true}))
		wantIn(t, files, "config/crd/kustomization.yaml", "- bases/"+c.crd+".yaml")
		wantIn(t, files, "config/default/kustomization.yaml", "namePrefix: "+c.project+"-\n")
		wantIn(t, files, "cmd/main.go", `v1alpha1 "`+c.module+`/api/v1alpha1"`)
		for name, text := range files {
			if found := foreign.FindString(name + text); found != "" {
				t.Errorf("%s has %q", name, found)
			}
		}
	}
}

func TestNewRefusesBadInput(t *testing.T) {
	from, parent, long := checkout(t), t.TempDir(), strings.Repeat("a", 60)
	must(t, os.WriteFile(filepath.Join(parent, "file"), nil, 0o600))
	fresh, m, g, k := filepath.Join(parent, "new"), backup.Module, backup.Group, backup.Kind
	for _, c := range []struct{ dir, module, group, kind, want string }{
		{fresh, "", "", "", "module is missing"},
		{fresh, "a.io/back\nup", g, k, "not a Go module path"},
		{fresh, "a.io/" + long, g, k, "at most 45"},
		{fresh, "a.io/4", g, k, "begin with a letter"},
		{fresh, origin.Root, g, k, "is Wherry's"},
		{fresh, m, "", k, "group is missing"},
		{fresh, m, "Storage", k, "storage.example.com"},
		{fresh, m, "my_storage.example.org", k, "not a domain name"},
		{fresh, m, "storage..org", k, "not a domain name"},
		{fresh, m, "k8s.io", k, "reserved"},
		{fresh, m, "storage.kubernetes.io", k, "reserved"},
		{fresh, m, g, "", "kind is missing"},
		{fresh, m, g, "backup-plan", "like BackupPlan"},
		{fresh, m, g, "2b", "like Backup"},
		{fresh, m, g, "B" + long, "too long"},
		{fresh, m, g, "SchemeBuilder", "declares SchemeBuilder already"},
		{"", m, g, k, "DIR is missing"},
		{parent, m, g, k, "not empty"},
		{filepath.Join(parent, "file"), m, g, k, "cannot be used"},
		{filepath.Join(from.Checkout, "backup"), m, g, k, "inside the checkout"},
		{"~/backup", m, g, k, "write $HOME"},
	} {
		wantLine(t, New(t.Context(), io.Discard, from, c.dir, Options{Module: c.module, Group: c.group, Kind: c.kind, Webhooks: true}), c.want)
	}
	t.Setenv("PATH", parent)
	wantLine(t, New(t.Context(), io.Discard, from, fresh, backup), "no go command")
	if left := contents(t, parent); len(left) != 1 {
		t.Errorf("the folder has %v", left)
	}
}

func TestNewLeavesNothingAfterAFailure(t *testing.T) {
	t.Setenv("GOFLAGS", "-no-such-flag")
	parent := t.TempDir()
	for _, dir := range []string{parent, filepath.Join(parent, "a", "b")} {
		if err := New(t.Context(), io.Discard, checkout(t), dir, backup); err == nil || !strings.Contains(err.Error(), "go mod tidy") {
			t.Errorf("got %v, want a failure of go mod tidy", err)
		}
		if left := contents(t, parent); len(left) > 0 {
			t.Errorf("%d files and folders are left", len(left))
		}
	}
}
