// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// This file has the fixture's methods that read and write objects. Manifests are YAML in flow
// style, and all objects are unstructured, so that the same tests work for each reconciler.

type object = unstructured.Unstructured

// Parts of manifests. A restricted namespace with a quota accepts podSpec.
const (
	resources       = `resources: {limits: {cpu: 10m, memory: 16Mi}}`
	securityContext = `securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false,
		capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}`
	containers  = `containers: [{name: main, image: example.com/main, ` + resources + `, ` + securityContext + `}]`
	podSpec     = `{` + containers + `}`
	loginSecret = `{kind: Secret, metadata: {name: login}, stringData: {user: admin, token: $marker}}`
)

// apiVersions lets a manifest omit its apiVersion. The default is v1.
var apiVersions = map[string]string{
	"Deployment":  "apps/v1",
	"StatefulSet": "apps/v1",
	"ReplicaSet":  "apps/v1",
	"Job":         "batch/v1",
	"Site":        "web.example.com/v1alpha1",
	"Website":     "web.example.com/v1alpha1",
	"WorkerPool":  "queue.example.com/v1alpha1",
	"Backup":      "patterns.example.com/v1",
	"Token":       "patterns.example.com/v1",
	"Restart":     "patterns.example.com/v1",
	"Trace":       "patterns.example.com/v1",
	"Route":       "patterns.example.com/v1",
	"RemoteApp":   "patterns.example.com/v1",
	"Instance":    "patterns.example.com/v1",
	"Account":     "patterns.example.com/v1",
	"Broker":      "patterns.example.com/v1",
}

// expand replaces the variables of a manifest. Valid objects and children can also use $name.
func (f *fixture) expand(manifest string) string {
	return strings.NewReplacer(
		"$namespace", f.namespace,
		"$marker", secretMarker,
		"$server", f.env.Config.Host,
		"$kubeconfig", strconv.Quote(string(f.env.KubeConfig)+"\n# "+secretMarker),
		"$long", strings.Repeat("x", 64), // too long for a label
		"\t", " ", // YAML allows no tabs for indentation
	).Replace(manifest)
}

// parse returns the object of a manifest, with defaults for its apiVersion and namespace.
func (f *fixture) parse(manifest string) *object {
	f.Helper()
	obj := &object{}
	f.must(yaml.Unmarshal([]byte(f.expand(manifest)), &obj.Object))
	obj.SetAPIVersion(cmp.Or(obj.GetAPIVersion(), apiVersions[obj.GetKind()], "v1"))
	if obj.GetKind() != "Namespace" {
		obj.SetNamespace(cmp.Or(obj.GetNamespace(), f.namespace))
	}
	return obj
}

// objectNamed returns an empty object that serves as a key for reads and patches.
func (f *fixture) objectNamed(kind, name string) *object {
	return f.parse(fmt.Sprintf("{kind: %s, metadata: {name: %q}}", kind, name))
}

func (f *fixture) namespaceObject() *object {
	return f.parse(`{kind: Namespace, metadata: {name: $namespace, labels: {team: shop}}}`)
}

func (f *fixture) create(manifests ...string) (all []*object) {
	f.Helper()
	for _, manifest := range manifests {
		obj := f.parse(manifest)
		f.createObject(obj)
		all = append(all, obj)
	}
	return all
}

// createObject creates obj, and remembers it for backups and for the search for leaked secrets.
func (f *fixture) createObject(obj *object) {
	f.Helper()
	f.must(f.live.Create(f.Context(), obj))
	f.created = append(f.created, obj)
}

// read returns the server's copy of obj.
func (f *fixture) read(obj *object) (*object, error) {
	stored := &object{}
	stored.SetGroupVersionKind(obj.GroupVersionKind())
	err := f.live.Get(f.Context(), client.ObjectKeyFromObject(obj), stored)
	f.observe(stored)
	return stored, err
}

// mustRead reads an object that must exist.
func (f *fixture) mustRead(obj *object) *object {
	f.Helper()
	stored, err := f.read(obj)
	f.must(err)
	return stored
}

// list returns all objects of a kind in the fixture's namespace.
func (f *fixture) list(kind string) (all []*object) {
	f.Helper()
	var list unstructured.UnstructuredList
	list.SetAPIVersion(cmp.Or(apiVersions[kind], "v1"))
	list.SetKind(kind + "List")
	f.must(f.live.List(f.Context(), &list, client.InNamespace(f.namespace)))
	for _, obj := range list.Items {
		f.observe(&obj)
		all = append(all, &obj)
	}
	return all
}

// patch edits obj as a person would with kubectl. A JSON array is sent as a JSON patch, and an
// object as a merge patch. If its first key is "status", it goes to that subresource.
func (f *fixture) patch(obj *object, body string) {
	f.Helper()
	patchType := types.MergePatchType
	if strings.HasPrefix(body, "[") {
		patchType = types.JSONPatchType
	}
	patch := client.RawPatch(patchType, []byte(f.expand(body)))

	if strings.HasPrefix(body, `{"status"`) {
		f.must(f.live.Status().Patch(f.Context(), obj, patch, client.FieldOwner("kubectl")))
	} else {
		f.must(f.live.Patch(f.Context(), obj, patch, client.FieldOwner("kubectl")))
	}
}

func (f *fixture) deleteAndWait(obj *object, options ...client.DeleteOption) {
	f.Helper()
	f.must(f.live.Delete(f.Context(), obj.DeepCopy(), options...))
	f.awaitGone(obj)
}

func (f *fixture) awaitGone(obj *object) {
	f.Helper()
	limit := harness.Timeout
	if obj.GetKind() == "Namespace" {
		limit *= 5 // all rows share the four workers of the namespace controller
	}

	f.within(limit, describe(obj)+" is gone", func() error {
		stored, err := f.read(obj)
		if err != nil {
			return client.IgnoreNotFound(err)
		}
		return fmt.Errorf("it has the finalizers %q and the status %v",
			stored.GetFinalizers(), stored.Object["status"])
	})
}

// checkReady returns nil if the Ready condition is up to date, and its field "status" or "reason"
// has the wanted value.
func (f *fixture) checkReady(obj *object, field, want string) error {
	obj = f.mustRead(obj)
	conditions, _, _ := unstructured.NestedSlice(obj.Object, "status", "conditions")
	for _, item := range conditions {
		condition := item.(map[string]any)
		isCurrent := condition["observedGeneration"] == obj.GetGeneration()
		if condition["type"] == "Ready" && isCurrent && condition[field] == want {
			return nil
		}
	}
	return fmt.Errorf("%s has the conditions %v, want Ready with the %s %s",
		describe(obj), conditions, field, want)
}

// checkField returns nil if an object has the wanted value at a path such as "status/phase".
func (f *fixture) checkField(kind, name, path, want string) error {
	obj, err := f.read(f.objectNamed(kind, name))
	if err != nil {
		return err
	}
	got := fieldText(obj, strings.Split(path, "/")...)
	return checkEqual(path+" of "+describe(obj), got, want)
}

// fieldText returns the value at a path, or "" if there is none.
func fieldText(obj *object, path ...string) string {
	value, found, _ := unstructured.NestedFieldNoCopy(obj.Object, path...)
	if !found {
		return ""
	}
	return fmt.Sprint(value)
}

func describe(obj *object) string { return obj.GetKind() + " " + obj.GetName() }
