// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestLogNamesTypes(t *testing.T) {
	const advice = "A type is not in the scheme; to use it, call AddToScheme of its package"
	for _, line := range []string{
		`{"level":"info","msg":"` + advice + `","type":"Job","package":"k8s.io/api/batch/v1"}`,
		"INFO\t" + advice + "\t" + `{"type": "Job", "package": "k8s.io/api/batch/v1"}`,
		`level=INFO msg="` + advice + `" type=Job package=k8s.io/api/batch/v1`,
	} {
		log := newOperatorLog(example, func(err error) { t.Error(err) })
		log.read([]byte(line))
		log.read([]byte("no kind is registered for the type v1.Job in scheme"))
		if got := log.takeTypes(); !slices.Equal(got, []goType{{"k8s.io/api/batch/v1", "Job"}}) || log.incomplete.Err() == nil {
			t.Errorf("%s: got %v", line, got)
		}
	}
}

func TestLogEndsTheRun(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(filepath.Join(dir, "config"), os.DirFS(example+"/config")))
	must(t, os.MkdirAll(filepath.Join(dir, "api/v1"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "api/v1/a.go"), []byte(`json:"phase,omitempty" json:"html"`), 0o600))
	for line, want := range map[string]string{
		`no kind is registered for the type v1.Job in scheme`:            "v1.Job is not in the operator's scheme",
		`no kind is registered for the type v1.Site in scheme`:           "Scheme: mgr.GetScheme()",
		`{"msg":"unknown field \"status.phase\"","group":"a.io"}`:        "the field phase, which is not in its CRD: run make generate",
		`typed patch object: .spec.phase: field not declared in schema`:  "the field phase, which is not in its CRD: run make generate",
		`{"msg":"unknown field \"spec.template.metadata.generation\""}`:  "<nil>",
		`{"msg":"unknown field \"spec.html\"","controller":"of others"}`: "<nil>",
	} {
		var got error
		newOperatorLog(dir, func(err error) { got = err }).read([]byte(line))
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%s: got %v, want %s", line, got, want)
		}
	}
}

func TestTypesThatNoLineAdds(t *testing.T) {
	r := &Rehearsal{options: Options{Dir: example}}
	for typ, want := range map[goType]string{
		{"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1", "Forgotten"}: "although AddToScheme is called",
		{"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1", "Website"}:   "Scheme: mgr.GetScheme()",
		{"net/url", "URL"}: "its package has no AddToScheme",
	} {
		if err := r.noteType(t.Context(), typ); !strings.Contains(fmt.Sprint(err), want) || len(addedGroups(example)) > 0 {
			t.Errorf("%v: got %v and the groups %v, want %s", typ, err, addedGroups(example), want)
		}
	}
}
