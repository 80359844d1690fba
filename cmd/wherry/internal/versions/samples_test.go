// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newProject returns a project in memory, and the entries of v1 and v2 of its kind Backup.
func newProject(t *testing.T) (p *project.Project, v1, v2 resource.Resource) {
	t.Helper()
	p, err := project.New(t.TempDir(), "example.com/backup", "", "acme.io")
	must(t, err)

	v1 = resource.Resource{
		GVK: resource.GVK{Group: "storage", Domain: "acme.io", Version: "v1", Kind: "Backup"},
		API: &resource.API{CRDVersion: "v1"},
	}
	v2 = v1
	v2.Version = "v2"
	return p, v1, v2
}

func backup(version, name string) string {
	return fmt.Sprintf("---\napiVersion: storage.acme.io/%s\nkind: Backup\nmetadata: {name: %s}\n", version, name)
}

func secret(name string) string {
	return fmt.Sprintf("---\napiVersion: v1\nkind: Secret\nmetadata: {name: %s}\n", name)
}

// namesIn returns the names of the objects in the sample of v, in their order.
func namesIn(t *testing.T, p *project.Project, v project.Values) string {
	t.Helper()
	s, err := readSample(p, v)
	must(t, err)

	var names []string
	for _, o := range s.Objects() {
		names = append(names, o.Name)
	}
	return strings.Join(names, " ")
}

// A promotion moves the user's names and the other objects to the promoted sample. If it cannot move
// the name, it tells the user to, and after a failed edit it changes neither file.
func TestSamplesAfterAPromotion(t *testing.T) {
	tests := map[string]struct {
		old, promoted         string
		wantOld, wantPromoted string
		wantAdvice            bool
	}{
		"other objects keep their order": {
			old:      secret("a") + secret("b") + backup("v1", "shop") + secret("c") + secret("d"),
			promoted: backup("v2", "shop-v2"),
			wantOld:  "shop-v1", wantPromoted: "a b shop c d",
		},
		"other object is in both": {
			old:      secret("a") + backup("v1", "shop"),
			promoted: backup("v2", "shop-v2") + secret("a"),
			wantOld:  "shop-v1", wantPromoted: "shop a",
		},
		"copy was renamed": {
			old:      backup("v1", "shop") + secret("a"),
			promoted: backup("v2", "mine"),
			wantOld:  "shop", wantPromoted: "mine a", wantAdvice: true,
		},
		"name cannot be edited": {
			old:      backup("v1", "&anchor shop") + secret("a"),
			promoted: backup("v2", "shop-v2"),
			wantOld:  "shop a", wantPromoted: "shop-v2", wantAdvice: true,
		},
		"no object of the kind": {
			old:      secret("a"),
			promoted: backup("v2", "shop-v2"),
			wantOld:  "a", wantPromoted: "shop-v2",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			p, v1, v2 := newProject(t)
			from, to := p.Values(v1), p.Values(v2)
			p.Files.Write(from.SampleFile(), []byte(tc.old))
			p.Files.Write(to.SampleFile(), []byte(tc.promoted))

			advice, err := swapSamples(p, from, to)

			must(t, err)
			if got := namesIn(t, p, from); got != tc.wantOld {
				t.Errorf("the old sample has %q, want %q", got, tc.wantOld)
			}
			if got := namesIn(t, p, to); got != tc.wantPromoted {
				t.Errorf("the promoted sample has %q, want %q", got, tc.wantPromoted)
			}
			if got := strings.Contains(advice, "If they expect the name shop,"); got != tc.wantAdvice {
				t.Errorf("advice = %q, want advice on the name: %t", advice, tc.wantAdvice)
			}
		})
	}
}

// If a retired version's sample has only other objects, they go to the end of the stored sample.
func TestRescueFromASampleWithoutOwnObjects(t *testing.T) {
	p, v1, v2 := newProject(t)
	old, stored := p.Values(v1), p.Values(v2)
	p.Files.Write(old.SampleFile(), []byte(secret("a")+secret("b")))
	p.Files.Write(stored.SampleFile(), []byte(backup("v2", "shop")))

	must(t, rescueOthers(p, old, stored))

	if got, want := namesIn(t, p, stored), "shop a b"; got != want {
		t.Errorf("the stored sample has %q, want %q", got, want)
	}
}

// A renamed sample is recognized only if exactly one manifest has the version's objects, and no others
// of its group.
func TestRenamedSample(t *testing.T) {
	const usual = "storage_v1_backup.yaml"
	tests := map[string]struct {
		files map[string]string
		want  string
	}{
		"with a Secret":        {files: map[string]string{"a.yaml": backup("v1", "a") + secret("b")}, want: "a.yaml"},
		"beside other files":   {files: map[string]string{"a.yaml": backup("v1", "a"), "b.yaml": secret("b")}, want: "a.yaml"},
		"beside invalid YAML":  {files: map[string]string{"a.yaml": backup("v1", "a"), "b.yaml": "["}, want: "a.yaml"},
		"with another version": {files: map[string]string{"a.yaml": backup("v1", "a") + backup("v2", "b")}, want: usual},
		"two candidates":       {files: map[string]string{"a.yaml": backup("v1", "a"), "b.yaml": backup("v1", "b")}, want: usual},
		"not a manifest":       {files: map[string]string{"a.txt": backup("v1", "a")}, want: usual},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			p, v1, _ := newProject(t)
			for file, text := range tc.files {
				p.Files.Write(project.Samples+"/"+file, []byte(text))
			}

			got := withSample(p, v1).Sample

			if got != tc.want {
				t.Errorf("sample = %s, want %s", got, tc.want)
			}
		})
	}
}
