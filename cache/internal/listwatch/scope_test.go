// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Visibility predicts whether a field selector lets an object into the cache. It returns Undecided
// if only the server can tell: for a field that the object lacks, and for fields outside the
// metadata if the object has another API version, where the same path may mean something else.
func TestVisibilityInEachVersion(t *testing.T) {
	const sameAPIVersion, otherAPIVersion = true, false
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"},
		Spec:       corev1.PodSpec{NodeName: "a"},
	}
	tests := []struct {
		selector                string
		wantInSame, wantInOther Visibility
	}{
		{selector: "metadata.name=web", wantInSame: Selected, wantInOther: Selected},
		{selector: "metadata.name!=web", wantInSame: Hidden, wantInOther: Hidden},
		{selector: "metadata.namespace=ns", wantInSame: Selected, wantInOther: Selected},
		{selector: "spec.nodeName=a", wantInSame: Selected, wantInOther: Undecided},
		{selector: "spec.nodeName=b", wantInSame: Hidden, wantInOther: Undecided},
		{selector: "spec.nodeName!=b", wantInSame: Selected, wantInOther: Undecided},
		{selector: "spec.absent=a", wantInSame: Undecided, wantInOther: Undecided},
		// One term that does not match is enough to hide the object.
		{selector: "metadata.name=web,metadata.namespace=other", wantInSame: Hidden, wantInOther: Hidden},
		{selector: "spec.absent=a,spec.nodeName=b", wantInSame: Hidden, wantInOther: Undecided},
	}
	for _, tc := range tests {
		t.Run(tc.selector, func(t *testing.T) {
			scope := Scope{Label: labels.Everything(), Field: fields.ParseSelectorOrDie(tc.selector)}

			expect.Equal(t, "in the same version", scope.Visibility(pod, sameAPIVersion), tc.wantInSame)
			expect.Equal(t, "in another version", scope.Visibility(pod, otherAPIVersion), tc.wantInOther)
		})
	}
}
