// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package dropfields

import (
	"reflect"

	"k8s.io/client-go/features"
	"k8s.io/client-go/rest"
)

// Enabled reports whether client-go drops the managedFields of the objects that it receives with
// config. That takes both the field and its feature gate.
func Enabled(config *rest.Config) bool {
	field := fieldOf(config)
	return field.IsValid() && field.Bool() && features.FeatureGates().Enabled("ManagedFieldsOptOutClient")
}

// Disable sets the field to false.
func Disable(config *rest.Config) {
	if field := fieldOf(config); field.IsValid() {
		field.SetBool(false)
	}
}

func fieldOf(config *rest.Config) reflect.Value {
	return reflect.ValueOf(config).Elem().FieldByName("DropManagedFields")
}
