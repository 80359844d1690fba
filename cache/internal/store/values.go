// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// FieldValues returns the values under which the index on field holds obj. known is false if there
// is no such index or its function fails.
func (s *Store) FieldValues(obj metav1.Object, field string) (values []string, known bool) {
	_, function := s.indexOn(field)
	if function == nil {
		return nil, false
	}
	values, err := callIndex(function, obj)
	return values, err == nil
}
