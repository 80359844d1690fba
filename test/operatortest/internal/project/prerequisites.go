// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/internal/manifest"
)

// A prerequisite is an object that the operator expects to find in its cluster but does not ship,
// such as another project's CRD.
type prerequisite struct {
	object *unstructured.Unstructured
	file   string
}

// readPrerequisites returns the objects in the project's test/prerequisites directory, or nil if
// there is no such directory.
func readPrerequisites(projectDir string) ([]prerequisite, error) {
	dir := filepath.Join(projectDir, "test", "prerequisites")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	documents, err := manifest.Read(dir)
	if err != nil {
		return nil, err
	}

	var prerequisites []prerequisite
	for _, doc := range documents {
		// A .yaml file must hold Kubernetes objects. But projects keep other data in .yml and .json
		// files here, such as the values from which they render a chart.
		if filepath.Ext(doc.File) != ".yaml" && !hasMetadata(doc) {
			manifest.Warn("Ignoring a document that is not a Kubernetes object", "file", doc.File)
			continue
		}

		object, err := objectToApply(doc)
		if err != nil {
			return nil, err
		}
		prerequisites = append(prerequisites, prerequisite{object, doc.File})
	}
	return prerequisites, nil
}

// hasMetadata reports whether doc has a metadata field. That distinguishes a Kubernetes object from
// a document that merely has a kind, such as a kustomization.
func hasMetadata(doc manifest.Document) bool {
	var raw runtime.Unknown
	var fields map[string]json.RawMessage
	return doc.Into(&raw) == nil && json.Unmarshal(raw.Raw, &fields) == nil && fields["metadata"] != nil
}

// objectToApply decodes doc, and removes the fields that would tie an exported object to its
// original cluster.
func objectToApply(doc manifest.Document) (*unstructured.Unstructured, error) {
	if doc.APIVersion == "" || doc.Kind == "" {
		return nil, fmt.Errorf("%s: a document is missing apiVersion or kind", doc.File)
	}

	// Items in a list from the API server have no kind of their own, and decoding directly into an
	// Unstructured would reject them. So decode the raw JSON, and take the kind from doc.
	var raw runtime.Unknown
	if err := doc.Into(&raw); err != nil {
		return nil, err
	}
	object := &unstructured.Unstructured{}
	if err := utiljson.Unmarshal(raw.Raw, &object.Object); err != nil {
		return nil, fmt.Errorf("%s: %w", doc.File, err)
	}
	object.SetAPIVersion(doc.APIVersion)
	object.SetKind(doc.Kind)
	if object.GetName() == "" {
		return nil, fmt.Errorf("%s: a %s is missing metadata.name", doc.File, doc.Kind)
	}

	removeIdentity(object)
	return object, nil
}
