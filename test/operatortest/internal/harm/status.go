// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	openapierrors "k8s.io/kube-openapi/pkg/validation/errors"
	"k8s.io/kube-openapi/pkg/validation/strfmt"
	"k8s.io/kube-openapi/pkg/validation/validate"
)

// AddStatus adds the fields of obj's status that its new schema drops or rejects. Comparing two
// statuses would not do, because an operator may clear a field of the status at any time. Nor can
// the API server judge it, because it tolerates an invalid value for as long as that is unchanged.
func (s Set) AddStatus(obj *unstructured.Unstructured, newSchema *apiextensionsv1.JSONSchemaProps) error {
	var converted apiextensions.JSONSchemaProps
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(newSchema, &converted, nil); err != nil {
		return err
	}
	structural, err := schema.NewStructural(&converted)
	if err != nil {
		return err
	}

	pruned := obj.DeepCopy().Object
	options := schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true}
	for _, path := range pruning.PruneWithOptions(pruned, structural, true, options) {
		if path == "status" || strings.HasPrefix(path, "status.") {
			s.Add(obj, lost.at(path), "loses the value of "+path+", which the new CRD drops")
		}
	}

	for _, path := range invalidPaths(pruned["status"], structural.Properties["status"]) {
		s.AddInvalidStatus(obj, path)
	}
	return nil
}

// AddInvalidStatus adds a part of obj's status that its new schema rejects.
func (s Set) AddInvalidStatus(obj *unstructured.Unstructured, path string) {
	path = listIndex.ReplaceAllString(path, "")
	s.Add(obj, invalid.at(path), "has a status that the new CRD rejects at "+path+", so writes of its status can fail")
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// invalidPaths returns the paths at which status violates its schema. It omits the
// validator's messages, which may quote a value, and does not evaluate CEL rules.
func invalidPaths(status any, statusSchema schema.Structural) (paths []string) {
	if status == nil {
		return nil
	}
	(&schema.Visitor{Structural: excuseDefaulted}).Visit(&statusSchema)

	validator := validate.NewSchemaValidator(statusSchema.ToKubeOpenAPI(), nil, "status", strfmt.Default)
	for _, err := range validator.Validate(status).Errors {
		path := "status"
		if violation, ok := errors.AsType[*openapierrors.Validation](err); ok {
			path = violation.Name
		}
		paths = append(paths, path)
	}
	return paths
}

// excuseDefaulted makes the fields of node that have a default optional, because the API server
// fills them in when it reads a stored object.
func excuseDefaulted(node *schema.Structural) (isChanged bool) {
	if node.ValueValidation == nil {
		return false
	}
	hasDefault := func(name string) bool { return node.Properties[name].Default.Object != nil }
	node.ValueValidation.Required = slices.DeleteFunc(slices.Clone(node.ValueValidation.Required), hasDefault)
	return true
}
