// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// The tests of existing operators compare these error messages, so their wording must not change.
func TestErrorTexts(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	decoder := admission.NewDecoder(scheme)

	t.Run("request without an object", func(t *testing.T) {
		err := decoder.Decode(admission.Request{}, &corev1.Pod{})
		expect.Equal(t, "error", fmt.Sprint(err), "there is no content to decode")
	})

	t.Run("context without a request", func(t *testing.T) {
		_, err := admission.RequestFromContext(t.Context())
		expect.Equal(t, "error", fmt.Sprint(err), "admission.Request not found in context")
	})

	// DecodeRaw must succeed and fail exactly as apimachinery's decoder does.
	reference := serializer.NewCodecFactory(scheme).UniversalDeserializer()
	inputs := map[string]string{
		"mismatched brackets": `{]`,
		"truncated":           `{`,
		"bare word":           `invalid`,
		"string":              `"text"`,
		"list":                `[]`,
		"kind is a number":    `{"kind":1}`,
		"spec is a number":    `{"spec":1}`,
		"another kind":        `{"apiVersion":"v1","kind":"Node"}`,
		"valid YAML":          "metadata:\n  name: yaml",
	}
	for name, input := range inputs {
		t.Run(name, func(t *testing.T) {
			var got, want corev1.Pod
			wantErr := runtime.DecodeInto(reference, []byte(input), &want)

			err := decoder.DecodeRaw(runtime.RawExtension{Raw: []byte(input)}, &got)

			expect.Equal(t, "error", fmt.Sprint(err), fmt.Sprint(wantErr))
			expect.Equal(t, "decoded name", got.Name, want.Name)
		})
	}
}
