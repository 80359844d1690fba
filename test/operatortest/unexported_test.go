// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// privateWebsite has an unexported field on which the unstructured converter panics.
type privateWebsite struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct{ parsed metav1.Time } `json:"spec"`
}

func (w *privateWebsite) DeepCopyObject() runtime.Object {
	copied := *w
	w.DeepCopyInto(&copied.ObjectMeta)
	return &copied
}

// An API type may have unexported fields. The methods of Operator must not panic on them.
func TestTypeWithUnexportedFields(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster and the operator: make test-long runs it")
	}
	scheme := runtime.NewScheme()
	version := schema.GroupVersion{Group: "web.example.com", Version: "v1alpha1"}
	scheme.AddKnownTypeWithName(version.WithKind("Website"), &privateWebsite{})
	metav1.AddToGroupVersion(scheme, version)
	operator := operatortest.Start(t, operatortest.Options{Dir: "../../examples/operator", Scheme: scheme})

	site := &privateWebsite{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "private"}}
	site.Spec.parsed = metav1.Now()

	// Each of these calls fails the test on an error.
	operator.CheckConversion(t, site)
	harness.Must(t, operator.Create(t.Context(), site))
	harness.Must(t, operator.Delete(t.Context(), site))
	operator.WaitUntilGone(t, site)
}
