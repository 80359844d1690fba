// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/wherry-dev/wherry/webhook/admission"
)

// TestErrorTexts checks the texts that the tests of public operators compare.
func TestErrorTexts(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	decoder := admission.NewDecoder(scheme)
	if err := decoder.Decode(admission.Request{}, &corev1.Pod{}); fmt.Sprint(err) != "there is no content to decode" {
		t.Errorf("no object: %v", err)
	}
	if _, err := admission.RequestFromContext(t.Context()); fmt.Sprint(err) != "admission.Request not found in context" {
		t.Errorf("no request: %v", err)
	}
	judge := serializer.NewCodecFactory(scheme).UniversalDeserializer()
	for _, raw := range []string{`{]`, `{`, `invalid`, `"text"`, `[]`, `{"kind":1}`, `{"spec":1}`, `{"apiVersion":"v1","kind":"Node"}`, "metadata:\n  name: yaml"} {
		var got, want corev1.Pod
		err, wantErr := decoder.DecodeRaw(runtime.RawExtension{Raw: []byte(raw)}, &got), runtime.DecodeInto(judge, []byte(raw), &want)
		if fmt.Sprint(err) != fmt.Sprint(wantErr) || got.Name != want.Name {
			t.Errorf("%s: got %q, %v; want %q, %v", raw, got.Name, err, want.Name, wantErr)
		}
	}
}
