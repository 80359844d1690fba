// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manifest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// installCRDWithoutConditions installs a copy of the example's CRD that lacks status.conditions.
// The copy has its own API group, so it does not affect other tests.
func installCRDWithoutConditions(t *testing.T, group string) {
	t.Helper()
	documents, err := manifest.Read(crdDir + "/crd.yaml")
	harness.Must(t, err)
	crd := &unstructured.Unstructured{}
	harness.Must(t, documents[0].Into(crd))

	versions, _, err := unstructured.NestedSlice(crd.Object, "spec", "versions")
	harness.Must(t, err)
	version := versions[0].(map[string]any)
	unstructured.RemoveNestedField(version,
		"schema", "openAPIV3Schema", "properties", "status", "properties", "conditions")
	harness.Must(t, unstructured.SetNestedSlice(crd.Object, versions, "spec", "versions"))

	crd.SetName("databases." + group)
	harness.Must(t, unstructured.SetNestedField(crd.Object, group, "spec", "group"))
	harness.Must(t, live.Create(t.Context(), crd))
}

// Before keep.External creates something, it records the attempt in a condition, so that a crash
// cannot lead to a duplicate. If an outdated CRD drops that condition, it must create nothing.
func TestCRDWithoutConditions(t *testing.T) {
	t.Parallel()
	const group = "outdated.example.com"
	installCRDWithoutConditions(t, group)
	outdatedScheme := runtime.NewScheme()
	outdatedScheme.AddKnownTypes(schema.GroupVersion{Group: group, Version: "v1"}, &api.Database{})
	c, err := client.New(config, client.Options{Scheme: outdatedScheme})
	harness.Must(t, err)
	_, db := newCredentialsAndDatabase("default")
	harness.Eventually(t, "the CRD is served", func() error { return c.Create(t.Context(), db) })

	external := keep.External[string]{
		Condition:  "Created",
		Find:       func() (*string, error) { return nil, nil }, // it does not exist yet
		CreateWait: time.Hour,
		NoPlace:    true,
		NoCluster:  true,
	}
	created := false
	_, err = external.Ensure(t.Context(), c, db, func() error {
		created = true
		return nil
	})

	expect.Equal(t, "the resource was created", created, false)
	expect.Contains(t, "error of Ensure", fmt.Sprint(err), "install a CRD that has status.conditions")
}
