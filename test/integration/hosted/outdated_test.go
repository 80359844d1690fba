// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/internal/manifest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestCRDWithoutConditions has the example's kind in another group, with a CRD from before the kind had conditions.
func TestCRDWithoutConditions(t *testing.T) {
	t.Parallel()
	const group = "outdated.example.com"
	documents, err := manifest.Read(crds + "/crd.yaml")
	must(t, err)
	crd := &unstructured.Unstructured{}
	must(t, documents[0].Into(crd))
	crd.SetName("databases." + group)
	versions, _, err := unstructured.NestedSlice(crd.Object, "spec", "versions")
	must(t, err)
	version := versions[0].(map[string]any)
	unstructured.RemoveNestedField(version, "schema", "openAPIV3Schema", "properties", "status", "properties", "conditions")
	must(t, unstructured.SetNestedSlice(crd.Object, versions, "spec", "versions"))
	must(t, unstructured.SetNestedField(crd.Object, group, "spec", "group"))
	must(t, live.Create(t.Context(), crd))

	types := runtime.NewScheme()
	types.AddKnownTypes(schema.GroupVersion{Group: group, Version: "v1"}, &api.Database{})
	c, err := client.New(config, client.Options{Scheme: types})
	must(t, err)
	_, db := samples("default")
	harness.Eventually(t, "the CRD is served", func() error { return c.Create(t.Context(), db) })

	thing := keep.External[string]{Condition: "Created", Find: func() (*string, error) { return nil, nil }, CreateWait: time.Hour}
	_, err = thing.Ensure(t.Context(), c, db, func() error {
		t.Error("a creation was sent without a stored note")
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), "install a CRD that has status.conditions") {
		t.Errorf("got %v", err)
	}
}
