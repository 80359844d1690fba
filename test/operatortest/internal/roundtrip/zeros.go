// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package roundtrip

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// A Version is one version of a valid CRD.
type Version = apiextensionsv1.CustomResourceDefinitionVersion

// A Converter returns a copy of object in another version.
type Converter func(ctx context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error)

// A Rejection is the message with which a conversion has refused an object.
type Rejection string

func (r Rejection) Error() string { return string(r) }

// ChangedZeros returns a line for each field with a default whose false or 0 does not survive the
// conversion from its own version to the other one and back. It tries only the fields that filled
// has, and skips those for which convert returns a [Rejection].
func ChangedZeros(ctx context.Context, convert Converter, filled *unstructured.Unstructured, own, other Version) ([]string, error) {
	var lines []string

	// Try one field at a time. A conversion may reject one zero, or drop the settings of a feature
	// that another turns off.
	for _, path := range pathsToTry(filled, own, other) {
		sent := filled.DeepCopy()
		zeroed := presentFields(sent, own)[path]
		for _, f := range zeroed {
			f.object[f.name] = f.zero()
		}

		got, err := convertThrough(ctx, convert, sent, other, own)
		if _, rejected := errors.AsType[Rejection](err); rejected {
			continue
		}
		if err != nil {
			return nil, err
		}

		if value := replacement(presentFields(got, own)[path], len(zeroed)); value != nil {
			lines = append(lines, fmt.Sprintf("%s changed from %v to %v", path, zeroed[0].zero(), value))
		}
	}
	return lines, nil
}

// pathsToTry returns the sorted paths in filled at which both versions allow false or 0, and at
// least one has a default that can replace it.
func pathsToTry(filled *unstructured.Unstructured, own, other Version) (paths []string) {
	otherFilled := &unstructured.Unstructured{Object: map[string]any{}}
	Fill(otherFilled.Object, other.Schema.OpenAPIV3Schema, nil)
	otherFields := presentFields(otherFilled, other)

	for path, fields := range presentFields(filled, own) {
		inBoth := slices.Concat(fields, otherFields[path])
		if slices.ContainsFunc(inBoth, field.defaultCanReplaceZero) && !slices.ContainsFunc(inBoth, field.mayForbidZero) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// presentFields returns the Booleans and numbers of object by their paths. The items of a list or a
// map share their paths.
func presentFields(object *unstructured.Unstructured, version Version) map[string][]field {
	fields := map[string][]field{}
	eachField(object.Object, version.Schema.OpenAPIV3Schema, "", func(f field) {
		if f.zero() != nil && f.object[f.name] != nil {
			fields[f.path] = append(fields[f.path], f)
		}
	})
	return fields
}

// convertThrough converts object to each version in turn. It fills in that version's defaults, as
// the API server does when it reads the object from storage, or when a client writes it back.
func convertThrough(
	ctx context.Context, convert Converter, object *unstructured.Unstructured, versions ...Version,
) (*unstructured.Unstructured, error) {
	for _, version := range versions {
		var err error
		if object, err = convert(ctx, object, version.Name); err != nil {
			return nil, err
		}
		eachField(object.Object, version.Schema.OpenAPIV3Schema, "", field.setDefault)
	}
	return object, nil
}

// replacement returns a value that has taken the place of one of the zeros that were sent, or nil.
// It counts the zeros, because a conversion may add items to a list.
func replacement(got []field, zerosSent int) (value any) {
	var zeros int
	for _, f := range got {
		if isZero(f.object[f.name]) {
			zeros++
		} else {
			value = f.object[f.name]
		}
	}

	if zeros >= zerosSent {
		return nil
	}
	return value
}
