// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"encoding/json"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// Children as a chart renders them. NS stands for the namespace of the test.
const (
	claimYAML = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
		spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`
	secretYAML  = `{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: first}}`
	serviceYAML = `{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}`
	webYAML     = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1, selector: {matchLabels: {app: web}},
		template: {metadata: {labels: {app: web}}, spec: {volumes: [{name: tmp, emptyDir: {}}], containers: [
			{name: web, image: "web:1", ports: [{name: http, containerPort: 80}], livenessProbe: {httpGet: {port: 80}},
				env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}], resources: {limits: {cpu: "1"}}},
			{name: proxy, image: "proxy:1", livenessProbe: {httpGet: {port: 81}}}]}}}}`
	jobYAML = `{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {ttlSecondsAfterFinished: 0,
		template: {spec: {restartPolicy: Never, containers: [{name: main, image: "migrate:1"}]}}}}`
	databaseYAML = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 2, selector: {matchLabels: {app: db}},
		template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "db:1"}]}},
		volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}`
	bindingYAML = `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: NS},
		roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}}`
)

// everything is a set for all kinds of the tests.
var everything = setOf(
	unstructuredList("v1", "ConfigMapList"), unstructuredList("v1", "SecretList"), unstructuredList("v1", "ServiceList"),
	unstructuredList("v1", "PersistentVolumeClaimList"), unstructuredList("apps/v1", "DeploymentList"),
	unstructuredList("apps/v1", "StatefulSetList"), unstructuredList("batch/v1", "JobList"),
	unstructuredList("policy/v1", "PodDisruptionBudgetList"), unstructuredList("networking.k8s.io/v1", "NetworkPolicyList"),
	unstructuredList("rbac.authorization.k8s.io/v1", "ClusterRoleBindingList"), unstructuredList("example.com/v1", "SiteList"),
)

// object returns a new object in the namespace, after replacing pairs of texts in its YAML.
func (f *fixture) object(text string, changes ...string) *unstructured.Unstructured {
	f.Helper()
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(text, changes[i]) {
			f.Fatalf("%s lacks %q", text, changes[i])
		}
		text = strings.Replace(text, changes[i], changes[i+1], 1)
	}
	obj := &unstructured.Unstructured{}
	f.must(yaml.Unmarshal([]byte(strings.NewReplacer("NS", f.ns, "\t", " ").Replace(text)), obj))
	if obj.GetNamespace() == "" {
		obj.SetNamespace(f.ns)
	}
	return obj
}

// apply makes objects the only children of the Site.
func (f *fixture) apply(objects ...client.Object) error {
	return everything.Apply(f.Context(), live, f.site, objects...)
}

// stored returns the object that the server has under the name in a YAML text.
func (f *fixture) stored(text string, changes ...string) *unstructured.Unstructured {
	f.Helper()
	obj := f.object(text, changes...)
	f.wantExists(obj)
	return obj
}

// edit sends a JSON patch that is written as YAML, as a person with kubectl edit would.
func (f *fixture) edit(obj client.Object, operations string) {
	f.Helper()
	patch, err := yaml.YAMLToJSON([]byte(strings.ReplaceAll(operations, "\t", " ")))
	f.must(err)
	f.must(live.Patch(f.Context(), obj, client.RawPatch(types.JSONPatchType, patch)))
}

// field returns a field as JSON.
func (f *fixture) field(obj *unstructured.Unstructured, path string) string {
	f.Helper()
	value, _, err := unstructured.NestedFieldNoCopy(obj.Object, strings.Split(path, ".")...)
	f.must(err)
	text, err := json.Marshal(value)
	f.must(err)
	return string(text)
}

// wantStalled checks what the status would say.
func (f *fixture) wantStalled(err error, reason, text string) {
	f.Helper()
	f.wantError(err, text)
	condition, got, _ := keep.StateOf(err)
	f.equal(condition+"/"+got, "Stalled/"+reason)
}

// wantAtRest checks that another apply changes nothing.
func (f *fixture) wantAtRest(build func() client.Object) {
	f.Helper()
	f.must(f.apply(build())) // the first write after a creation may store defaults
	first := build()
	f.must(f.apply(first))
	time.Sleep(1100 * time.Millisecond) // the times in managedFields have whole seconds, and a new one would be a change
	second := build()
	f.must(f.apply(second))
	f.equal(second.GetResourceVersion(), first.GetResourceVersion())
}
