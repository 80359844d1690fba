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

func thisCheckout(t *testing.T) origin.Origin {
	t.Helper()
	from, err := origin.Find()
	must(t, err)
	return from
}

// writeProject writes the templates of "wherry new" without running any tool, and returns the
// directory.
func writeProject(t *testing.T, from origin.Origin, options New) string {
	t.Helper()
	options.From = from
	p, err := options.Draft(t.TempDir())
	must(t, err)
	must(t, appendOwnTargets(p.Files))
	must(t, p.Files.Flush())
	return p.Files.Dir
}

// readProject returns the content of each file below dir, without build output and local data. Each
// directory is an empty entry whose name ends in a slash.
func readProject(t *testing.T, dir string) map[string]string {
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

// wantOnceInFile checks that a file has a text exactly once.
func wantOnceInFile(t *testing.T, files map[string]string, name, text string) {
	t.Helper()
	if n := strings.Count(files[name], text); n != 1 {
		t.Errorf("%s has %q %d times, want once:\n%s", name, text, n, files[name])
	}
}

// examples/operator must be exactly what the templates produce. Run with -update to rewrite it.
func TestExample(t *testing.T) {
	checkout := thisCheckout(t)
	exampleDir := filepath.Join(checkout.Checkout, "examples", "operator")
	freshDir := writeProject(t, checkout, New{
		Module: origin.Root + "/examples/operator", Group: "web.example.com", Kind: "Website", Webhooks: true,
	})
	example, fresh := readProject(t, exampleDir), readProject(t, freshDir)

	// Leave out the files that tools write. test/release checks what make generate adds.
	for _, name := range append(draft.Matching(exampleDir, project.Generated), "go.mod", "go.sum") {
		delete(example, name)
		delete(fresh, name)
	}

	const licenseHeader = "hack/boilerplate.go.txt" // the example uses that of this repository
	for name, text := range fresh {
		want := strings.Replace(text, fresh[licenseHeader], example[licenseHeader], 1)
		if example[name] == want {
			continue
		}
		if *update {
			path := filepath.Join(exampleDir, name)
			must(t, os.MkdirAll(filepath.Dir(path), 0o755))
			must(t, os.WriteFile(path, []byte(want), 0o644))
		} else {
			t.Errorf("%s differs from its template: change that, and run this test with -update", name)
		}
	}

	for name, text := range example {
		if text != "" && fresh[name] == "" {
			t.Errorf("%s is in no template", name)
		}
	}
}

func TestExampleLinksOnlyItsAPIGroups(t *testing.T) {
	// Each of these packages links all API groups of Kubernetes, which adds about 10 MB.
	heavyPackage := regexp.MustCompile(`k8s.io/client-go/(kubernetes|applyconfigurations|discovery)\S*`)
	exampleDir := filepath.Join(thisCheckout(t).Checkout, "examples", "operator")

	dependencies, err := tool.Run(t.Context(), exampleDir, "go", "list", "-deps", "./cmd")

	must(t, err)
	if found := heavyPackage.FindString(dependencies); found != "" {
		t.Errorf("the operator links %s", found)
	}
}

// A project's names derive from its module, group and kind. No name or license of examples/operator,
// and no unset template value, ends up in it.
func TestNames(t *testing.T) {
	leftover := regexp.MustCompile(
		`(?i)website|\bweb\.|operator-|examples/operator|<no value>|latest upgrade|Wherry Authors|Apache`)
	tests := map[string]struct{ module, group, kind, wantProject, wantCRD string }{
		"major version, underscore and digits": {
			module: "example.com/you/Net_Box/v2", group: "3.example.org", kind: "IPPool2",
			wantProject: "net-box", wantCRD: "3.example.org_ippool2s",
		},
		"module without a domain": {
			module: "box", group: "acme.io", kind: "Box",
			wantProject: "box", wantCRD: "acme.io_boxes",
		},
		"group with a hyphen": {
			module: "a.io/vault", group: "my-apps.acme.io", kind: "BackupPolicy",
			wantProject: "vault", wantCRD: "my-apps.acme.io_backuppolicies",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			options := New{Module: tc.module, Group: tc.group, Kind: tc.kind, Webhooks: true}

			files := readProject(t, writeProject(t, origin.Origin{Version: "v0.1.0"}, options))

			wantOnceInFile(t, files, "config/crd/kustomization.yaml", "- bases/"+tc.wantCRD+".yaml")
			wantOnceInFile(t, files, "config/default/kustomization.yaml", "namePrefix: "+tc.wantProject+"-\n")
			wantOnceInFile(t, files, "cmd/main.go", `v1alpha1 "`+tc.module+`/api/v1alpha1"`)
			for path, text := range files {
				if found := leftover.FindString(path + text); found != "" {
					t.Errorf("%s contains the leftover %q", path, found)
				}
			}
		})
	}
}

// No generated file suggests a command that downloads Wherry. Until Wherry is published, its module
// path is a placeholder, and whoever registers it would decide what such a command runs.
func TestNoTextDownloadsFromThePlaceholder(t *testing.T) {
	download := regexp.MustCompile(regexp.QuoteMeta(origin.Root) + `\S*@\S+|wherry upgrade (latest|v\d|VERSION)`)
	for _, options := range []New{
		{Module: "a.io/a"},
		{Module: "a.io/a", Group: "a.io", Kind: "Box", Webhooks: true},
	} {
		for name, text := range readProject(t, writeProject(t, thisCheckout(t), options)) {
			if found := download.FindString(text); found != "" {
				t.Errorf("kind %q: %s has %q", options.Kind, name, found)
			}
		}
	}
}

// The sample manifest quotes a kind that YAML would otherwise read as a boolean or as null.
func TestKindInTheSampleStaysText(t *testing.T) {
	for _, kind := range []string{"No", "Y", "On", "Null", "True", "Backup"} {
		options := New{Module: "a.io/a", Group: "a.io", Kind: kind, Version: "v2", ClusterScoped: true}

		files := readProject(t, writeProject(t, thisCheckout(t), options))

		sample := files["config/samples/a_v2_"+strings.ToLower(kind)+".yaml"]
		asJSON, err := yaml.YAMLToJSON([]byte(sample))
		must(t, err)
		if want := `"apiVersion":"a.io/v2","kind":"` + kind + `"`; !strings.Contains(string(asJSON), want) {
			t.Errorf("the sample is read as %s, want it to contain %s", asJSON, want)
		}
		wantOnceInFile(t, files, "api/v2/"+strings.ToLower(kind)+"_types.go", "scope=Cluster")
	}
}

// With either scope, a new project has a fault-injection test, and the controller's comment on Ready.
func TestFirstKindHasTestFaults(t *testing.T) {
	for clusterScoped, testFile := range map[bool]string{
		false: "test/e2e/box_controller_test.go",
		true:  "test/e2e/box_faults_test.go",
	} {
		options := New{Module: "a.io/a", Group: "a.io", Kind: "Box", ClusterScoped: clusterScoped}

		files := readProject(t, writeProject(t, thisCheckout(t), options))

		wantOnceInFile(t, files, testFile, "func TestFaults(")
		wantOnceInFile(t, files, "internal/controller/box_controller.go", "stops there, with Ready=True")
	}
}

// Only a new project gets the upgrade test. It must stay out of the Base, because wherry upgrade
// --scaffold would merge it into projects whose samples or latest tag cannot pass it.
func TestUpgradeTestIsNotMerged(t *testing.T) {
	for template, wantStart := range map[string]string{"": "operator := start(t)", externalTemplate: ":= startWithProvider(t)"} {
		options := New{From: thisCheckout(t), Module: "a.io/a", Group: "a.io", Kind: "Box", Template: template}

		p, _, err := options.WholeDraft(t.TempDir())

		must(t, err)
		for name, text := range BaseOf(p.Files) {
			if strings.Contains(string(text), "func TestUpgradeFromTag(") {
				t.Errorf("with the template %q, the Base has TestUpgradeFromTag in %s, want it in no merged file", template, name)
			}
		}
		must(t, p.Files.Flush())
		wantOnceInFile(t, readProject(t, p.Files.Dir), "test/e2e/upgrade_from_tag_test.go", wantStart)
	}
}

// Argo CD can claim what has the instance label, so a new project selects by a key of its own. The
// file must stay out of the Base, because an existing Deployment's selector is immutable.
func TestSelectorHasAKeyOfItsOwn(t *testing.T) {
	const file = "internal/controller/box_children.go"

	files := readProject(t, writeProject(t, thisCheckout(t), New{Module: "a.io/a", Group: "a.io", Kind: "Box"}))

	wantOnceInFile(t, files, file, `"a.io/box": obj.Name,`)
	if strings.Contains(files[file], `"app.kubernetes.io/instance"`) {
		t.Errorf("%s sets the instance label", file)
	}
	if InBase(file) {
		t.Errorf("wherry upgrade --scaffold would merge a new selector into %s", file)
	}
}

// For a kind named Role, kubectl get roles would list RBAC roles.
func TestReadmeHasTheFullResourceName(t *testing.T) {
	files := readProject(t, writeProject(t, thisCheckout(t), New{Module: "a.io/a", Group: "a.io", Kind: "Role"}))

	wantOnceInFile(t, files, "README.md", "kubectl get roles.a.io\n")
}
