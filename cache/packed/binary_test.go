// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"encoding/json"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// custom is a custom resource with the sorts of fields that people use.
type custom struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Pod               corev1.PodSpec        `json:"pod"`
	Every             metav1.Duration       `json:"every"`
	Big               int64                 `json:"big"`
	Conditions        []metav1.Condition    `json:"conditions,omitempty"`
	Raw               *runtime.RawExtension `json:"raw,omitempty"`
	Empty             []string              `json:"empty,omitempty"`
}

func (c *custom) DeepCopyObject() runtime.Object { return c }

func TestBinaryForm(t *testing.T) {
	kind := &Kind{schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Custom"}, reflect.TypeFor[*custom]()}
	for fields, wantBinary := range map[string]bool{
		`"big":9007199254740993,"every":"1h"`: true,
		`"pod":{"containers":[{"name":"a","resources":{"limits":{"cpu":"500m"}},"livenessProbe":{"httpGet":{"port":"web"}}}]}`: true,
		`"conditions":[{"type":"Ready","status":"True","lastTransitionTime":"2026-01-01T00:00:00Z"}]`:                          true,
		`"raw":{"a":[1,"b"]}`: false, // its bytes would come back as CBOR, or in another layout
		`"empty":[]`:          false, // it would come back as nil
	} {
		original := &custom{}
		text := `{"metadata":{"name":"a","uid":"u","labels":{"l":"v"},"creationTimestamp":"2026-01-01T00:00:00Z"},` + fields + `}`
		if err := json.Unmarshal([]byte(text), original); err != nil {
			t.Fatal(err)
		}
		original.SetGroupVersionKind(kind.GroupVersionKind)
		o := inBinary(kind, original)
		if (o != nil) != wantBinary {
			t.Errorf("%s: in the binary form %t, want %t", fields, o != nil, wantBinary)
		}
		if o == nil {
			continue
		}
		back := &custom{}
		if err := o.DecodeInto(back); err != nil || !reflect.DeepEqual(back, original) {
			t.Errorf("%s: came back as %+v, %v", fields, back, err)
		}
		if o.GetUID() != "u" || o.Labels().Get("l") != "v" || !reflect.DeepEqual(o.GetLabels(), original.Labels) {
			t.Errorf("%s: the UID is %q and the labels are %v", fields, o.GetUID(), o.GetLabels())
		}
	}
}
