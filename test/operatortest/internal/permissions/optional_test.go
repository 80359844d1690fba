// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"encoding/json"
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// A childWrite is a write of the StatefulSet team/db. The zero value is a successful apply by
// package keep that creates the child, and does not use the rule Replace.
type childWrite struct {
	conflicts, isDryRunCreate, isUpdate bool
	notByKeep, replaces, deletesPVCs    bool
	ownerKind                           string // empty for a child without an owner
}

func (w childWrite) event(t *testing.T) audit.Event {
	var child metav1.ObjectMeta
	if !w.notByKeep {
		child.Labels = map[string]string{written.ChildrenLabel: "set"}
	}
	if w.replaces {
		child.Annotations = map[string]string{written.AppliedAnnotation: "hash"}
	}
	if w.isUpdate {
		child.UID = "1"
	}
	if w.ownerKind != "" {
		child.OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: w.ownerKind, Name: "main", Controller: new(true)}}
	}
	policy := map[string]string{"whenDeleted": "Retain"}
	if w.deletesPVCs {
		policy["whenDeleted"] = "Delete"
	}
	body, err := json.Marshal(map[string]any{"metadata": child, "spec": map[string]any{"persistentVolumeClaimRetentionPolicy": policy}})
	harness.Must(t, err)

	e := audit.Event{Verb: "patch", RequestURI: "/db?force=true", RequestObject: body}
	e.ObjectRef.APIGroup, e.ObjectRef.Resource = "apps", "statefulsets"
	e.ObjectRef.Namespace, e.ObjectRef.Name = "team", "db"
	if w.isDryRunCreate {
		e.Verb, e.RequestURI = "create", "/?dryRun=All"
	}
	if w.conflicts {
		e.ResponseStatus.Code = http.StatusConflict
	}
	return e
}

// A write of package keep excuses one request that keep can do without, even if the audit event
// arrives first. A second such request is the reconciler's own, and is always missing.
func TestWriteExcusesOneOptionalRequest(t *testing.T) {
	version := schema.GroupVersion{Group: "example.com", Version: "v1"}
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(version.WithKind("Site"), meta.RESTScopeNamespace)
	mapper.Add(version.WithKind("Region"), meta.RESTScopeRoot)

	getChild := missing.Permission{Verb: "get", Group: "apps", Resource: "statefulsets", Namespace: "team", Name: "db"}
	createChild := missing.Permission{Verb: "create", Group: "apps", Resource: "statefulsets", Namespace: "team"}
	getSite := missing.Permission{Verb: "get", Group: "example.com", Resource: "sites", Namespace: "team", Name: "main"}
	getRegion := missing.Permission{Verb: "get", Group: "example.com", Resource: "regions", Name: "main"}

	tests := []struct {
		name        string
		write       childWrite
		request     missing.Permission
		wantMissing int
	}{
		{name: "conflict", write: childWrite{conflicts: true}, request: getChild},
		{name: "conflict without keep", write: childWrite{conflicts: true, notByKeep: true}, request: getChild, wantMissing: 1},
		{name: "no conflict", request: getChild, wantMissing: 1},

		{name: "dry run", write: childWrite{isDryRunCreate: true}, request: createChild},
		{name: "dry run without keep", write: childWrite{isDryRunCreate: true, notByKeep: true}, request: createChild, wantMissing: 1},
		{name: "dry run for Replace", write: childWrite{isDryRunCreate: true, replaces: true}, request: createChild, wantMissing: 1},
		{name: "no dry run", request: createChild, wantMissing: 1},

		{name: "owner", write: childWrite{ownerKind: "Site", replaces: true, deletesPVCs: true}, request: getSite},
		{name: "cluster-scoped owner", write: childWrite{ownerKind: "Region", replaces: true, deletesPVCs: true}, request: getRegion},
		{name: "unknown owner", write: childWrite{ownerKind: "Shop", replaces: true, deletesPVCs: true}, request: getSite, wantMissing: 1},
		{name: "no owner", write: childWrite{replaces: true, deletesPVCs: true}, request: getSite, wantMissing: 1},
		{name: "retained PVCs", write: childWrite{ownerKind: "Site", replaces: true}, request: getSite, wantMissing: 1},
		{name: "without Replace", write: childWrite{ownerKind: "Site", deletesPVCs: true}, request: getSite, wantMissing: 1},
		{
			name: "update", write: childWrite{ownerKind: "Site", replaces: true, deletesPVCs: true, isUpdate: true}, request: getSite,
			wantMissing: 1,
		},
	}
	for _, test := range tests {
		checker := NewChecker(&project.Project{Pod: project.Pod{Namespace: "own"}})

		checker.Note(test.write.event(t), mapper)
		expect.Equal(t, test.name+": missing before the request", len(checker.Missing()), 0)

		checker.authorizer.note(test.request)
		expect.Equal(t, test.name+": missing after one request", len(checker.Missing()), test.wantMissing)

		checker.authorizer.note(test.request)
		expect.Equal(t, test.name+": missing after two requests", checker.Missing(), []missing.Permission{test.request})
	}
}
