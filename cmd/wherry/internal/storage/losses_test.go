// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// A migration changes only the version in a dependent's owner reference, and reports what it could
// not do. These scenarios need no controller, so they also run on a stock server.
func TestNothingIsLost(t *testing.T) {
	onEachServer(t, func(t *testing.T, s server) {
		for name, scenario := range map[string]func(*fixture){
			"released child":  testReleasedChild,
			"shared child":    testSharedReference,
			"busy child":      testWriteBetweenPatches,
			"deleted child":   testDeletionBetweenPatches,
			"earlier run":     testLeftoverManager,
			"failed run":      testFailedSecondPatch,
			"stored field":    testFieldOfStorageVersion,
			"unreadable crd":  testUnreadableDefinition,
			"single version":  testChildWithSingleVersion,
			"hidden version":  testFailedDiscoveryOfStorageVersion,
			"failures listed": testFailuresBeforeTheEnd,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel() // the server delays the first write to each new CRD
				scenario(newFixture(t, s))
			})
		}
	})
}

// The manager that has applied a reference can still remove it with an apply.
func testReleasedChild(f *fixture) {
	c := newConfigMapChild(f)

	f.migrateAndWantOutput("owner references to an old version: 1.")

	c.wantOwners("v1")
	c.applyAs("operator")
	c.wantOwners()
}

// Each manager keeps its share, even one that manages nothing else. A second run writes nothing.
func testSharedReference(f *fixture) {
	c := newConfigMapChild(f)
	c.content = ""
	c.applyAs("second", "v1alpha1")
	before := c.managers()

	f.migrateAndWantOutput("owner references to an old version: 1.")

	c.wantManagers(before)
	f.migrateAndWantOutput("owner references to an old version: 0.", c.beforePatch(1, func(*http.Request) {
		f.t.Error("the second run patches the child, want no request")
	}))
}

// A field that the operator applies during the migration keeps its manager too.
func testWriteBetweenPatches(f *fixture) {
	c := newConfigMapChild(f)
	var applied map[string]string
	addField := c.beforePatch(2, func(*http.Request) {
		c.content = `"data": {"a": "1", "b": "2"}`
		c.applyAs("operator", "v1")
		applied = c.managers()
	})

	f.migrateAndWantOutput("owner references to an old version: 1.", addField)

	c.wantManagers(map[string]string{"operator Apply v1": applied["operator Apply v1"]})
}

// A child that is deleted during the migration is no failure.
func testDeletionBetweenPatches(f *fixture) {
	c := newConfigMapChild(f)
	remove := c.beforePatch(2, func(*http.Request) {
		must(f.t, c.resource.Delete(f.t.Context(), c.name, metav1.DeleteOptions{}))
	})

	f.migrateAndWantOutput("storedVersions is [v1].", remove)
}

// Release 0.19.0 has stayed a manager of the references that it moved. Another run repairs that.
func testLeftoverManager(f *fixture) {
	c := newConfigMapChild(f)
	patch := `{"metadata": {"ownerReferences": ` + c.references("v1") + `}}`
	asOldRelease := metav1.PatchOptions{FieldManager: "wherry-migrate-storage"}
	_, err := c.resource.Patch(f.t.Context(), c.name, types.MergePatchType, []byte(patch), asOldRelease)
	must(f.t, err)
	c.applyAs("operator", "v1")

	output, err := f.migrate()
	must(f.t, err)

	c.wantOwners("v1")
	c.applyAs("operator")
	c.wantOwners()
	if want := "an earlier run still managed: 1."; !strings.Contains(output, want) {
		f.t.Errorf("Migrate printed %q, want it to contain %q", output, want)
	}
}

// A run that cannot give a reference back to its manager fails.
func testFailedSecondPatch(f *fixture) {
	c := newConfigMapChild(f)

	f.migrateAndWantError("configmaps default/"+c.name, c.beforePatch(2, dropPermissions))

	f.wantStoredVersions("v1alpha1", "v1")
}

// A child keeps a field that its preferred version lacks. Its managers keep their version, although
// the owner's version of the same name is old.
func testFieldOfStorageVersion(f *fixture) {
	c := newVolumeChild(f)
	before := c.managers()

	f.migrateAndWantOutput("owner references to an old version: 1.")

	c.wantSize()
	c.wantOwners("v1")
	c.wantManagers(before)
}

// If the child's storage version is unknown, the child is left alone, with a warning.
func testUnreadableDefinition(f *fixture) {
	c := newVolumeChild(f)
	forbidCRD := forbid("/customresourcedefinitions/volumes." + f.group)

	output, err := f.migrate(forbidCRD)
	must(f.t, err)

	c.wantSize()
	c.wantOwners("v1alpha1")
	for _, want := range []string{"were not checked", "volumes." + f.group + `" is forbidden`, "is deprecated or no longer served"} {
		if !strings.Contains(output, want) {
			f.t.Errorf("Migrate printed %q, want it to contain %q", output, want)
		}
	}
}

// A child whose kind is served in a single version needs no permission for its CRD, even in a group
// with several versions.
func testChildWithSingleVersion(f *fixture) {
	c := newVolumeChildServedAs(f, "v1alpha1")
	forbidCRD := forbid("/customresourcedefinitions/volumes." + f.group)

	_, err := f.migrate(forbidCRD)
	must(f.t, err)

	c.wantSize()
	c.wantOwners("v1")
}

// A child keeps its fields if its kind only seems to have a single version, because the discovery
// of the other one has failed.
func testFailedDiscoveryOfStorageVersion(f *fixture) {
	c := newVolumeChild(f)
	breakDiscovery := func(r *http.Request) {
		if r.URL.Path == "/apis/"+f.group+"/v1alpha1" {
			r.URL.Path += "-missing"
		}
	}

	f.migrateAndWantOutput("were not checked", breakDiscovery)

	c.wantSize()
	c.wantOwners("v1")
}

// A run that ends early still names the objects that have failed until then.
func testFailuresBeforeTheEnd(f *fixture) {
	f.createBackups("a", "b")
	f.switchStorageToV1()
	f.denyUpdatesOf("a", http.StatusForbidden)
	ctx, cancel := context.WithCancelCause(f.t.Context())
	defer cancel(nil)
	end := beforeFirstPatchOf("b", func() { cancel(errors.New("time is up")) })
	config := rest.CopyConfig(f.config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return hookedTransport{end, next} })

	_, err := Migrate(ctx, io.Discard, config, Options{CRD: f.crdName, Timeout: 5 * time.Minute})

	wantErrorContains(f.t, "Migrate", err, "time is up")
	wantErrorContains(f.t, "Migrate", err, "default/a: admission webhook")
}

// dropPermissions makes the server forbid a request.
func dropPermissions(r *http.Request) { r.Header.Set("Impersonate-User", "nobody") }

// forbid returns a hook that makes the server forbid the requests whose path has the suffix.
func forbid(suffix string) func(*http.Request) {
	return func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, suffix) {
			dropPermissions(r)
		}
	}
}

// A child is a dependent of a Backup. The field manager "operator" has applied it with a reference
// to v1alpha1, and the storage version of Backups has become v1 since.
type child struct {
	*fixture
	resource               dynamic.ResourceInterface
	apiVersion, kind, name string
	content                string // a further top-level field, as YAML
	ownerUID               types.UID
}

func newConfigMapChild(f *fixture) *child {
	c := &child{fixture: f, apiVersion: "v1", kind: "ConfigMap", name: f.group, content: `"data": {"a": "1"}`}
	c.resource = f.resource("", "v1", "configmaps").Namespace("default")
	c.create()
	return c
}

// newVolumeChild returns a child of a custom kind in the owner's group. The kind's storage version,
// v1alpha1, has the field size. Its preferred version, v1, does not.
func newVolumeChild(f *fixture) *child { return newVolumeChildServedAs(f, "v1", "v1alpha1") }

// newVolumeChildServedAs is like newVolumeChild, but serves v1 only if that is among the versions.
func newVolumeChildServedAs(f *fixture, versions ...string) *child {
	servesV1 := strconv.FormatBool(slices.Contains(versions, "v1"))
	_, err := f.apply(f.client.Resource(definitions), "volumes."+f.group, `{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": {"name": "volumes.`+f.group+`"},
		"spec": {
			"group": "`+f.group+`", "scope": "Namespaced",
			"names": {"kind": "Volume", "plural": "volumes"},
			"versions": [
				{"name": "v1", "served": `+servesV1+`, "storage": false, "schema": {"openAPIV3Schema": {"type": "object"}}},
				{"name": "v1alpha1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {
					"type": "object", "properties": {"size": {"type": "string"}}
				}}}
			]
		}
	}`)
	must(f.t, err)
	for _, version := range versions {
		f.waitForDiscovery(version, "volumes")
	}

	c := &child{fixture: f, apiVersion: f.group + "/v1alpha1", kind: "Volume", name: "child", content: `"size": "1Gi"`}
	c.resource = f.resource(f.group, "v1alpha1", "volumes").Namespace("default")
	c.create()
	return c
}

func (f *fixture) waitForDiscovery(version, plural string) {
	f.t.Helper()
	m := &migration{}
	must(f.t, m.connect(f.config))

	eventually(f.t, func() error {
		list, err := get[metav1.APIResourceList](f.t.Context(), m, "/apis/"+f.group+"/"+version)
		if err == nil && !slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Name == plural }) {
			return fmt.Errorf("the discovery of %s lacks %s", version, plural)
		}
		return err
	})
}

func (c *child) create() {
	owner, err := c.applyBackup("v1alpha1", "owner", `{}`)
	must(c.t, err)
	c.ownerUID = owner.GetUID()
	c.applyAs("operator", "v1alpha1")
	c.switchStorageToV1()
}

// references returns a JSON list with a reference to the owner for each of the versions.
func (c *child) references(versions ...string) string {
	const reference = `{"apiVersion": "%s/%s", "kind": "Backup", "name": "owner", "uid": %q}`
	var list []string
	for _, version := range versions {
		list = append(list, fmt.Sprintf(reference, c.group, version, c.ownerUID))
	}
	return "[" + strings.Join(list, ",") + "]"
}

// applyAs applies the child. Without an ownerVersion, the manager releases it from its owner.
func (c *child) applyAs(manager string, ownerVersion ...string) {
	c.t.Helper()
	manifest := fmt.Appendf(nil, "apiVersion: %s\nkind: %s\nmetadata: {name: %s, ownerReferences: %s}\n%s",
		c.apiVersion, c.kind, c.name, c.references(ownerVersion...), c.content)
	_, err := c.resource.Patch(c.t.Context(), c.name, types.ApplyPatchType, manifest, metav1.PatchOptions{FieldManager: manager})
	must(c.t, err)
}

// beforePatch returns a hook that calls action before the nth patch of the child.
func (c *child) beforePatch(n int, action requestHook) requestHook {
	patches := 0
	return func(r *http.Request) {
		if r.Method != http.MethodPatch || !strings.HasSuffix(r.URL.Path, "/"+c.name) {
			return
		}
		patches++
		if patches == n {
			action(r)
		}
	}
}

func (c *child) read() *unstructured.Unstructured {
	c.t.Helper()
	obj, err := c.resource.Get(c.t.Context(), c.name, metav1.GetOptions{})
	must(c.t, err)
	return obj
}

// managers returns the managed fields by "manager operation apiVersion".
func (c *child) managers() map[string]string {
	fields := map[string]string{}
	for _, e := range c.read().GetManagedFields() {
		fields[fmt.Sprintf("%s %s %s", e.Manager, e.Operation, e.APIVersion)] = string(e.FieldsV1.GetRawBytes())
	}
	return fields
}

func (c *child) wantManagers(want map[string]string) {
	c.t.Helper()
	if got := c.managers(); !maps.Equal(got, want) {
		c.t.Errorf("the child's managed fields are\n%v\nwant\n%v", got, want)
	}
}

func (c *child) wantOwners(versions ...string) {
	c.t.Helper()
	var got []string
	for _, owner := range c.read().GetOwnerReferences() {
		got = append(got, strings.TrimPrefix(owner.APIVersion, c.group+"/"))
	}
	if !slices.Equal(got, versions) {
		c.t.Errorf("the child has owner references to the versions %v, want %v", got, versions)
	}
}

func (c *child) wantSize() {
	c.t.Helper()
	if got := c.read().Object["size"]; got != "1Gi" {
		c.t.Errorf("the child's size = %v, want 1Gi", got)
	}
}
