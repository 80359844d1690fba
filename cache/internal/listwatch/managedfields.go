// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"reflect"

	"k8s.io/client-go/features"
	"k8s.io/client-go/rest"
)

// DropsManagedFields reports whether client-go removes the managedFields from the objects that it
// decodes for config. The cache then does the same for lists, which it decodes itself.
func DropsManagedFields(config *rest.Config) bool {
	// The field and its feature gate are new in client-go v0.38. Name them directly once go.mod
	// requires that version.
	field := reflect.ValueOf(config).Elem().FieldByName("DropManagedFields")
	return field.IsValid() && field.Bool() && features.FeatureGates().Enabled("ManagedFieldsOptOutClient")
}
