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

type object = unstructured.Unstructured

// Parts of manifests. A restricted namespace with a quota accepts podSpec.
const (
	resources       = `resources: {limits: {cpu: 10m, memory: 16Mi}}`
	securityContext = `securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]},
		seccompProfile: {type: RuntimeDefault}}`
	containers = `containers: [{name: main, image: example.com/main, ` + resources + `, ` + securityContext + `}]`
	podSpec    = `{` + containers + `}`
	login      = `{kind: Secret, metadata: {name: login}, stringData: {user: admin, token: $marker}}`
)

// apiVersions lets a manifest omit its apiVersion. The default is v1.
var apiVersions = map[string]string{
	"Deployment": "apps/v1", "StatefulSet": "apps/v1", "ReplicaSet": "apps/v1", "Job": "batch/v1",
	"Site": "web.example.com/v1alpha1", "Website": "web.example.com/v1alpha1", "WorkerPool": "queue.example.com/v1alpha1",
	"Backup": "patterns.example.com/v1", "Token": "patterns.example.com/v1", "Restart": "patterns.example.com/v1",
	"Trace": "patterns.example.com/v1", "Route": "patterns.example.com/v1", "RemoteApp": "patterns.example.com/v1",
}

// expand replaces the variables of a manifest. Good objects and children can also use $name.
func (c *cell) expand(manifest string) string {
	return strings.NewReplacer(
		"$namespace", c.namespace, "$marker", marker, "$server", c.env.Config.Host,
		"$kubeconfig", strconv.Quote(string(c.env.KubeConfig)+"\n# "+marker),
		"$long", strings.Repeat("x", 64), // too long for a label
		"\t", " ",
	).Replace(manifest)
}

func (c *cell) parse(manifest string) *object {
	c.Helper()
	obj := &object{}
	c.must(yaml.Unmarshal([]byte(c.expand(manifest)), &obj.Object))
	obj.SetAPIVersion(cmp.Or(obj.GetAPIVersion(), apiVersions[obj.GetKind()], "v1"))
	if obj.GetKind() != "Namespace" {
		obj.SetNamespace(cmp.Or(obj.GetNamespace(), c.namespace))
	}
	return obj
}

func (c *cell) named(kind, name string) *object {
	return c.parse(fmt.Sprintf("{kind: %s, metadata: {name: %q}}", kind, name))
}

func (c *cell) namespaceObject() *object {
	return c.parse(`{kind: Namespace, metadata: {name: $namespace, labels: {team: shop}}}`)
}

func (c *cell) create(manifests ...string) (all []*object) {
	c.Helper()
	for _, manifest := range manifests {
		obj := c.parse(manifest)
		c.createObject(obj)
		all = append(all, obj)
	}
	return all
}

func (c *cell) createObject(obj *object) {
	c.Helper()
	c.must(c.live.Create(c.Context(), obj))
	c.created = append(c.created, obj)
}

func (c *cell) read(obj *object) (*object, error) {
	stored := &object{}
	stored.SetGroupVersionKind(obj.GroupVersionKind())
	err := c.live.Get(c.Context(), client.ObjectKeyFromObject(obj), stored)
	c.observe(stored)
	return stored, err
}

// current reads an object that must exist.
func (c *cell) current(obj *object) *object {
	c.Helper()
	stored, err := c.read(obj)
	c.must(err)
	return stored
}

func (c *cell) list(kind string) (all []*object) {
	c.Helper()
	var list unstructured.UnstructuredList
	list.SetAPIVersion(cmp.Or(apiVersions[kind], "v1"))
	list.SetKind(kind + "List")
	c.must(c.live.List(c.Context(), &list, client.InNamespace(c.namespace)))
	for _, obj := range list.Items {
		c.observe(&obj)
		all = append(all, &obj)
	}
	return all
}

// patch sends a JSON patch or a merge patch, to the status if it begins with that.
func (c *cell) patch(obj *object, patch string) {
	c.Helper()
	switch body := []byte(c.expand(patch)); {
	case strings.HasPrefix(patch, "["):
		c.must(c.live.Patch(c.Context(), obj, client.RawPatch(types.JSONPatchType, body), client.FieldOwner("kubectl")))
	case strings.HasPrefix(patch, `{"status"`):
		c.must(c.live.Status().Patch(c.Context(), obj, client.RawPatch(types.MergePatchType, body), client.FieldOwner("kubectl")))
	default:
		c.must(c.live.Patch(c.Context(), obj, client.RawPatch(types.MergePatchType, body), client.FieldOwner("kubectl")))
	}
}

func (c *cell) deleteAndWait(obj *object, options ...client.DeleteOption) {
	c.Helper()
	c.must(c.live.Delete(c.Context(), obj.DeepCopy(), options...))
	c.awaitGone(obj)
}

func (c *cell) awaitGone(obj *object) {
	c.Helper()
	limit := harness.Timeout
	if obj.GetKind() == "Namespace" {
		limit *= 5 // all rows share the four workers of the namespace controller
	}

	c.within(limit, describe(obj)+" is gone", func() error {
		stored, err := c.read(obj)
		if err != nil {
			return client.IgnoreNotFound(err)
		}
		return fmt.Errorf("it has the finalizers %q and the status %v", stored.GetFinalizers(), stored.Object["status"])
	})
}

// ready returns nil if the condition Ready is about the spec, and one of its fields has a value.
func (c *cell) ready(obj *object, field, want string) error {
	obj = c.current(obj)
	conditions, _, _ := unstructured.NestedSlice(obj.Object, "status", "conditions")
	for _, item := range conditions {
		condition := item.(map[string]any)
		if condition["type"] == "Ready" && condition["observedGeneration"] == obj.GetGeneration() && condition[field] == want {
			return nil
		}
	}
	return fmt.Errorf("%s has the conditions %v, want Ready with the %s %s", describe(obj), conditions, field, want)
}

// has returns nil if an object has a value at a path.
func (c *cell) has(kind, name, want string, path ...string) error {
	obj, err := c.read(c.named(kind, name))
	if err != nil {
		return err
	}
	return equal(strings.Join(path, ".")+" of "+describe(obj), text(obj, path...), want)
}

// text returns the value at a path, or "" if there is none.
func text(obj *object, path ...string) string {
	value, found, _ := unstructured.NestedFieldNoCopy(obj.Object, path...)
	if !found {
		return ""
	}
	return fmt.Sprint(value)
}

func describe(obj *object) string { return obj.GetKind() + " " + obj.GetName() }
