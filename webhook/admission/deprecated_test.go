// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// The deprecated WithCustomDefaulter needs only the type of its object, so a nil pointer will do.
// It must also pass on its options: here, only the option can cause a patch.
func TestCustomDefaulterTakesANilPointerAndOptions(t *testing.T) {
	var nilSecret *corev1.Secret
	noopDefaulter := defaultWith[runtime.Object](func(context.Context, runtime.Object) error { return nil })
	hook := admission.WithCustomDefaulter(nil /* default scheme */, nilSecret, noopDefaulter,
		admission.DefaulterRemoveUnknownOrOmitableFields)
	request := admissionv1.AdmissionRequest{
		Operation: admissionv1.Create,
		Object:    raw(`{"metadata":{},"unknown":1}`),
	}

	response := ask(t, hook, request)

	expect.Equal(t, "patch", string(response.Patch), `[{"op":"remove","path":"/unknown"}]`)
}
