// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"github.com/wherry-dev/wherry/client"
)

// Another project's CRD, whose v2 has gained the field color. $NAMESPACE is the test's namespace,
// which gives each run an API group of its own.
const (
	paintCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
		metadata: {name: paints.$NAMESPACE.example.org},
		spec: {group: $NAMESPACE.example.org, scope: Namespaced, names: {kind: Paint, plural: paints}, versions: [
			{name: v1, served: true, storage: false, schema: {openAPIV3Schema: {type: object, properties: {
				spec: {type: object, properties: {size: {type: integer}}}}}}},
			{name: v2, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
				spec: {type: object, properties: {size: {type: integer}, color: {type: string, default: red}}}}}}}]}}`

	paintV1 = `{apiVersion: $NAMESPACE.example.org/v1, kind: Paint, metadata: {name: wall}, spec: {size: 1}}`
	paintV2 = `{apiVersion: $NAMESPACE.example.org/v2, kind: Paint, metadata: {name: wall}, spec: {size: 2}}`
)

// The server converts a child to each version that its managedFields name, and so can reject a
// field that the operator never set. The error must give a remedy, and that remedy must work.
func TestOldVersionInManagedFieldsGetsARemedy(t *testing.T) {
	f := newFixture(t)
	f.must(liveClient.Create(t.Context(), f.object(paintCRD)))
	apply := func(m manifest) error {
		child := f.object(m)
		set := childSet(unstructuredList(child.GetAPIVersion(), "PaintList"))
		return set.Apply(t.Context(), liveClient, f.site, child)
	}
	f.waitUntil("the CRD is served", func() error { return apply(paintV1) })
	child := f.object(paintV2)
	f.waitUntil("v2 is served", func() error {
		return liveClient.Get(t.Context(), client.ObjectKeyFromObject(child), child)
	})

	err := apply(paintV2)

	f.wantError(err, ".spec.color: field not declared in schema")
	f.wantError(err, "managedFields name an old API version")

	// Follow the remedy.
	entries := child.GetManagedFields()
	for i := range entries {
		entries[i].APIVersion = child.GetAPIVersion()
	}
	child.SetManagedFields(entries)
	f.must(liveClient.Update(t.Context(), child))

	f.must(apply(paintV2))
	f.wantField(f.getStored(paintV2), "spec", `{"color":"red","size":2}`)
}
