// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package schemes_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/schemes"
)

// Lacks(scheme, defaultScheme, obj) reports whether the user must still add obj's type to scheme.
// The types of k8s.io/api need not be added if scheme is the default scheme.
func TestOnlyTheDefaultSchemeHasBuiltInTypesWithoutRegistration(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.Node{})
	otherScheme := runtime.NewScheme()

	tests := map[string]struct {
		obj                         runtime.Object
		wantAsDefault, wantAsCustom bool
	}{
		"registered":          {obj: &corev1.Node{}, wantAsDefault: false, wantAsCustom: false},
		"from k8s.io/api":     {obj: &corev1.Pod{}, wantAsDefault: false, wantAsCustom: true},
		"from another module": {obj: &metav1.Table{}, wantAsDefault: true, wantAsCustom: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			lacksAsDefault := schemes.Lacks(scheme, scheme, tc.obj)
			lacksAsCustom := schemes.Lacks(scheme, otherScheme, tc.obj)

			expect.Equal(t, "Lacks for the default scheme", lacksAsDefault, tc.wantAsDefault)
			expect.Equal(t, "Lacks for a custom scheme", lacksAsCustom, tc.wantAsCustom)
		})
	}
}
