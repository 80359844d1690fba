// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/internal/manifest"
)

// A prerequisite is an object that the operator expects in its cluster, and does not ship.
type prerequisite struct {
	object *unstructured.Unstructured
	file   string
}

// readPrerequisites returns the objects in test/prerequisites of a project, which need not exist.
func readPrerequisites(project string) ([]prerequisite, error) {
	dir := filepath.Join(project, "test", "prerequisites")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	documents, err := manifest.Read(dir)
	if err != nil {
		return nil, err
	}

	var all []prerequisite
	for _, d := range documents {
		// Projects keep other data in such files, for example the values from which they render a chart.
		if filepath.Ext(d.File) != ".yaml" && !hasMetadata(d) {
			manifest.Warn("Ignoring a document that is no Kubernetes object", "file", d.File)
			continue
		}
		object, err := objectToApply(d)
		if err != nil {
			return nil, err
		}
		all = append(all, prerequisite{object, d.File})
	}
	return all, nil
}

// hasMetadata tells an object from a file that only has a kind, such as a kustomization.
func hasMetadata(d manifest.Document) bool {
	var raw runtime.Unknown
	var fields map[string]json.RawMessage
	return d.Into(&raw) == nil && json.Unmarshal(raw.Raw, &fields) == nil && fields["metadata"] != nil
}

// objectToApply returns the object of a document, without what ties it to the cluster from which
// it was exported.
func objectToApply(d manifest.Document) (*unstructured.Unstructured, error) {
	if d.APIVersion == "" || d.Kind == "" {
		return nil, fmt.Errorf("%s: a document lacks apiVersion or kind", d.File)
	}

	var raw runtime.Unknown // an Unstructured would reject the items of a server's list, which have no kind
	if err := d.Into(&raw); err != nil {
		return nil, err
	}
	object := &unstructured.Unstructured{}
	if err := utiljson.Unmarshal(raw.Raw, &object.Object); err != nil {
		return nil, fmt.Errorf("%s: %w", d.File, err)
	}
	object.SetAPIVersion(d.APIVersion)
	object.SetKind(d.Kind)
	if object.GetName() == "" {
		return nil, fmt.Errorf("%s: a %s lacks metadata.name", d.File, d.Kind)
	}

	removeIdentity(object)
	return object, nil
}

// defaultNamespace puts a prerequisite without a namespace into "default", as kubectl does.
func (r *Rehearsal) defaultNamespace(object *unstructured.Unstructured) {
	if r.manifests.files[object] == "" || object.GetNamespace() != "" {
		return
	}
	if namespaced, _ := r.admin.IsObjectNamespaced(object); namespaced { // the apply reports an unknown kind
		object.SetNamespace(metav1.NamespaceDefault)
	}
}
