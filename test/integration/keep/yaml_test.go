// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// manifest is the YAML of one object, as a chart would render it. Unlike a Go type, it can contain
// unknown fields, values of the wrong type, and empty lists.
//
// The text $NAMESPACE stands for the test's namespace. It also makes the names of cluster-scoped
// objects unique.
type manifest string

// with returns a copy of m in which one field is set to a value that is written in YAML. The path
// is separated by dots. In a list, a number selects an item, and "-" appends one:
//
//	serviceYAML.with("spec.ports.0.port", "81")
func (m manifest) with(path, valueYAML string) manifest {
	return m.set(path, parseYAML(valueYAML))
}

// without returns a copy of m that lacks one field.
func (m manifest) without(path string) manifest {
	return m.set(path, nil)
}

// named returns a copy of m with another name.
func (m manifest) named(name string) manifest {
	return m.set("metadata.name", name)
}

// set is like with, but takes a Go value. It panics on a wrong path, because manifests are also
// built outside of tests.
func (m manifest) set(path string, value any) manifest {
	root := setInTree(parseYAML(string(m)), strings.Split(path, "."), value)
	data, err := json.Marshal(root) // JSON is valid YAML
	if err != nil {
		panic(err)
	}
	return manifest(data)
}

// setInTree stores value at path below node, and returns the new node. Nil removes a field.
func setInTree(node any, path []string, value any) any {
	if len(path) == 0 {
		return value
	}
	key, remaining := path[0], path[1:]

	switch node := node.(type) {
	case map[string]any:
		if value == nil && node[key] == nil {
			panic("cannot remove the missing field " + key)
		}
		node[key] = setInTree(node[key], remaining, value)
		if node[key] == nil {
			delete(node, key)
		}
		return node
	case []any:
		if key == "-" {
			return append(node, value)
		}
		index, err := strconv.Atoi(key)
		if err != nil {
			panic(err)
		}
		node[index] = setInTree(node[index], remaining, value)
		return node
	default:
		panic("the manifest lacks the parent of the field " + key)
	}
}

// parseYAML decodes text, which may be indented with tabs like the Go code around it.
func parseYAML(text string) any {
	var value any
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(text, "\t", " ")), &value); err != nil {
		panic(fmt.Sprintf("parse %s: %v", text, err))
	}
	return value
}

// object builds a new object from m, by default in the test's namespace. It sends no request.
func (f *fixture) object(m manifest) *unstructured.Unstructured {
	f.Helper()
	text := strings.NewReplacer("$NAMESPACE", f.ns, "\t", " ").Replace(string(m))
	obj := &unstructured.Unstructured{}
	f.must(yaml.Unmarshal([]byte(text), obj))
	if obj.GetNamespace() == "" {
		obj.SetNamespace(f.ns)
	}
	return obj
}

// getStored returns the object that the server has under the kind and name in m.
func (f *fixture) getStored(m manifest) *unstructured.Unstructured {
	f.Helper()
	obj := f.object(m)
	f.reload(obj)
	return obj
}

// applyChild applies m, with the given rules, as the Site's only child.
func (f *fixture) applyChild(m manifest, rules ...keep.Rule) error {
	return f.applyChildren(withRules(f.object(m), rules))
}

// mustApplyChild is applyChild for a call that must succeed. It returns the child as Apply has
// filled it.
func (f *fixture) mustApplyChild(m manifest, rules ...keep.Rule) *unstructured.Unstructured {
	f.Helper()
	child := f.object(m)
	f.must(f.applyChildren(withRules(child, rules)))
	return child
}

// withRules is keep.With, but does not wrap an object that has no rules.
func withRules(obj client.Object, rules []keep.Rule) client.Object {
	if len(rules) == 0 {
		return obj
	}
	return keep.With(obj, rules...)
}

// fieldJSON returns the JSON encoding of the field at a dotted path, or "null" if it is missing.
func (f *fixture) fieldJSON(obj *unstructured.Unstructured, path string) string {
	f.Helper()
	value, _, err := unstructured.NestedFieldNoCopy(obj.Object, strings.Split(path, ".")...)
	f.must(err)
	data, err := json.Marshal(value)
	f.must(err)
	return string(data)
}

// patchOp is one operation of a JSON patch. Its constructors take the paths of manifest.with.
type patchOp struct {
	Op    string `json:"op"`
	From  string `json:"from,omitempty"`
	Path  string `json:"path"`
	Value any    `json:"value,omitempty"`
}

func addField(path, valueYAML string) patchOp {
	return patchOp{Op: "add", Path: jsonPointer(path), Value: parseYAML(valueYAML)}
}

func replaceField(path, valueYAML string) patchOp {
	return patchOp{Op: "replace", Path: jsonPointer(path), Value: parseYAML(valueYAML)}
}

func moveField(from, to string) patchOp {
	return patchOp{Op: "move", From: jsonPointer(from), Path: jsonPointer(to)}
}

func jsonPointer(dottedPath string) string {
	return "/" + strings.ReplaceAll(dottedPath, ".", "/")
}

// editAsUser changes the stored object as kubectl edit would, and fills obj with the result.
func (f *fixture) editAsUser(obj client.Object, ops ...patchOp) {
	f.Helper()
	patch, err := json.Marshal(append([]patchOp{}, ops...)) // an empty patch is [], not null
	f.must(err)
	f.must(liveClient.Patch(f.Context(), obj, client.RawPatch(types.JSONPatchType, patch)))
}

// The manifests that several files share.
const (
	pvcYAML manifest = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
		spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`

	secretYAML manifest = `{apiVersion: v1, kind: Secret, metadata: {name: login},
		stringData: {password: first}}`

	serviceYAML manifest = `{apiVersion: v1, kind: Service, metadata: {name: web},
		spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}`

	podYAML manifest = `{apiVersion: v1, kind: Pod, metadata: {name: web},
		spec: {containers: [{name: web, image: "web:1"}]}}`

	pdbYAML manifest = `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web},
		spec: {minAvailable: 1, selector: {}}}`

	childSiteYAML manifest = `{apiVersion: example.com/v1, kind: Site, metadata: {name: b},
		spec: {image: x}}`

	deploymentYAML manifest = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      volumes: [{name: tmp, emptyDir: {}}]
      containers:
      - name: web
        image: web:1
        ports: [{name: http, containerPort: 80}]
        livenessProbe: {httpGet: {port: 80}}
        env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        resources: {limits: {cpu: "1"}}
      - name: proxy
        image: proxy:1
        livenessProbe: {httpGet: {port: 81}}`

	jobYAML manifest = `
apiVersion: batch/v1
kind: Job
metadata: {name: migrate}
spec:
  ttlSecondsAfterFinished: 0
  template:
    spec: {restartPolicy: Never, containers: [{name: main, image: "migrate:1"}]}`

	statefulSetYAML manifest = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "db:1"}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`
)

// Paths into these manifests.
const (
	podSpec           = "spec.template.spec"
	firstContainer    = podSpec + ".containers.0"
	secondContainer   = podSpec + ".containers.1"
	pvcSize           = "spec.resources.requests.storage"
	claimTemplate     = "spec.volumeClaimTemplates.0"
	claimTemplateSize = claimTemplate + "." + pvcSize
)

var headlessServiceYAML = serviceYAML.with("spec.clusterIP", "None")

// productionDeploymentYAML adds settings that most real Deployments have.
var productionDeploymentYAML = deploymentYAML.
	with("spec.strategy", "{rollingUpdate: {maxUnavailable: 0}}").
	with(firstContainer+".securityContext", "{allowPrivilegeEscalation: false}").
	with(firstContainer+".volumeMounts", "[{name: tmp, mountPath: /tmp}]").
	with(secondContainer+".volumeMounts", "[{name: tmp, mountPath: /tmp}]")
