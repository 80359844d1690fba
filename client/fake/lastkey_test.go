// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

func configMapWithKeys(keys map[string]string) *corev1.ConfigMap {
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "settings", Labels: keys},
		Data:       keys,
	}
}

// Like the real client, the fake removes only the keys that the program has read. As on a server,
// a map without keys is then nil.
func TestPatchThatRemovesTheLastKey(t *testing.T) {
	tests := map[string]struct{ stored, want map[string]string }{
		"another key was added": {
			stored: map[string]string{"mine": "1", "theirs": "1"},
			want:   map[string]string{"theirs": "1"},
		},
		"no other key": {stored: map[string]string{"mine": "1"}, want: nil},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c := fake.NewClientBuilder().WithObjects(configMapWithKeys(tc.stored)).Build()
			read, changed := configMapWithKeys(map[string]string{"mine": "1"}), configMapWithKeys(nil)

			err := c.Patch(t.Context(), changed, client.MergeFrom(read))

			expect.ErrorIs(t, "Patch", err, nil)
			expect.Equal(t, "labels", changed.Labels, tc.want)
			expect.Equal(t, "data", changed.Data, tc.want)
		})
	}
}

// Tests written for controller-runtime compare the text of a conflict.
func TestConflictHasTheTextOfControllerRuntime(t *testing.T) {
	c := fake.NewClientBuilder().WithObjects(configMapWithKeys(nil)).Build()
	stale := configMapWithKeys(nil)
	stale.ResourceVersion = "1"

	err := c.Update(t.Context(), stale)

	if want := `Operation cannot be fulfilled on configmaps "settings": object was modified`; err == nil || err.Error() != want {
		t.Errorf("got the error %v, want %s", err, want)
	}
}
