// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package schemes_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/schemes"
)

func TestOnlyTheDefaultSchemeHasBuiltInTypesWithoutRegistration(t *testing.T) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(corev1.SchemeGroupVersion, &corev1.Node{})
	for obj, want := range map[runtime.Object][2]bool{&corev1.Node{}: {}, &corev1.Pod{}: {false, true}, &metav1.Table{}: {true, true}} {
		if got := [2]bool{schemes.Lacks(scheme, scheme, obj), schemes.Lacks(scheme, runtime.NewScheme(), obj)}; got != want {
			t.Errorf("the default scheme and another lack %T: %v, want %v", obj, got, want)
		}
	}
}
