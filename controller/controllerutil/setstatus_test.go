// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"encoding/json"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// selfDecodingPod has its own UnmarshalJSON. Like most, it keeps the fields that the JSON lacks.
type selfDecodingPod struct {
	corev1.Pod `json:",inline"`
}

func (p *selfDecodingPod) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &p.Pod) }

// setStatus replaces the whole status, and nothing else. If an old field survived, CreateOrPatch
// would not notice that the caller has removed it.
func TestSetStatusLeavesNothingOfTheOldOne(t *testing.T) {
	cases := map[string]struct{ newStatus, wantMessage any }{ // JSON values; nil means absent
		"status removed":  {newStatus: nil, wantMessage: nil},
		"status replaced": {newStatus: map[string]any{"message": "new"}, wantMessage: "new"},
	}
	for name, tc := range cases {
		for form, obj := range podsWithStatusReason("web") {
			t.Run(name+"/"+form, func(t *testing.T) {
				must(t, setStatus(obj, tc.newStatus))

				_, status, err := splitStatus(obj)
				must(t, err)
				fields, _ := status.(map[string]any) // nil if there is no status
				expect.Equal(t, "status.reason", fields["reason"], nil)
				expect.Equal(t, "status.message", fields["message"], tc.wantMessage)
				expect.Equal(t, "name", obj.GetName(), "web")
			})
		}
	}
}

// podsWithStatusReason returns a Pod whose status.reason is set, in three Go representations.
func podsWithStatusReason(name string) map[string]client.Object {
	typed := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.PodStatus{Reason: "old"}}
	return map[string]client.Object{
		"typed":             &typed,
		"own UnmarshalJSON": &selfDecodingPod{typed},
		"unstructured": &unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"name": name},
			"status":   map[string]any{"reason": "old"},
		}},
	}
}
