// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

var update = flag.Bool("update", false, "write examples/operator from the templates")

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
func written(t *testing.T, from origin.Origin, n New) string {
	t.Helper()
	n.From = from
	p, err := n.Draft(t.TempDir())
	must(t, err)
	must(t, appendOwnTargets(p.Files))
	must(t, p.Files.Flush())
	return p.Files.Dir
}

// contents returns the files below dir, and its folders with a slash at the end.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.Name() == ".DS_Store":
			return nil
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

// wantIn checks that a file has a text exactly once.
func wantIn(t *testing.T, files map[string]string, name, text string) {
	t.Helper()
	if n := strings.Count(files[name], text); n != 1 {
		t.Errorf("%s has %q %d times:\n%s", name, text, n, files[name])
	}
}

// TestExample compares examples/operator with a new project. test/release checks what make generate adds.
func TestExample(t *testing.T) {
	from := checkout(t)
	dir := filepath.Join(from.Checkout, "examples", "operator")
	got := contents(t, dir)
	want := contents(t, written(t, from, New{Module: origin.Root + "/examples/operator", Group: "web.example.com", Kind: "Website", Webhooks: true}))
	for _, name := range append(draft.Matching(dir, project.Generated), "go.mod", "go.sum") {
		delete(got, name)
		delete(want, name)
	}
	const header = "hack/boilerplate.go.txt" // the example has the repository's
	for name, text := range want {
		text = strings.Replace(text, want[header], got[header], 1)
		if got[name] != text && *update {
			must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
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
		files := contents(t, written(t, origin.Origin{Version: "v0.1.0"}, New{Module: c.module, Group: c.group, Kind: c.kind, Webhooks: true}))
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

// Until Wherry is published, whoever registers its address decides what such a command runs.
func TestNoTextDownloadsFromThePlaceholder(t *testing.T) {
	download := regexp.MustCompile(regexp.QuoteMeta(origin.Root) + `\S*@\S+|wherry upgrade (latest|v\d|VERSION)`)
	for _, n := range []New{{Module: "a.io/a"}, {Module: "a.io/a", Group: "a.io", Kind: "Box", Webhooks: true}} {
		for name, text := range contents(t, written(t, checkout(t), n)) {
			if found := download.FindString(text); found != "" {
				t.Errorf("kind %q: %s has %q", n.Kind, name, found)
			}
		}
	}
}

func TestKindInTheSampleStaysText(t *testing.T) {
	for _, kind := range []string{"No", "Y", "On", "Null", "True", "Backup"} {
		files := contents(t, written(t, checkout(t), New{Module: "a.io/a", Group: "a.io", Kind: kind, Version: "v2", ClusterScoped: true}))
		text, err := yaml.YAMLToJSON([]byte(files["config/samples/a_v2_"+strings.ToLower(kind)+".yaml"]))
		if err != nil || !strings.Contains(string(text), `"apiVersion":"a.io/v2","kind":"`+kind+`"`) {
			t.Errorf("the sample of %s is read as %s, %v", kind, text, err)
		}
		wantIn(t, files, "api/v2/"+strings.ToLower(kind)+"_types.go", "scope=Cluster")
	}
}

func TestFirstKindHasTestFaults(t *testing.T) {
	for clusterScoped, file := range map[bool]string{false: "test/e2e/box_controller_test.go", true: "test/e2e/box_faults_test.go"} {
		files := contents(t, written(t, checkout(t), New{Module: "a.io/a", Group: "a.io", Kind: "Box", ClusterScoped: clusterScoped}))
		wantIn(t, files, file, "func TestFaults(")
		wantIn(t, files, "internal/controller/box_controller.go", "stops there, with Ready=True")
	}
}
