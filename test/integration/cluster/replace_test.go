// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The server sets the default of imagePullPolicy only once, so a replacement can get another one
// than the old StatefulSet has. The comment of keep.Replace says so, and how to avoid the restart.
func TestReplaceAfterTheTagLatest(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		policy      corev1.PullPolicy
		wantRestart bool
	}{
		"no policy":         {wantRestart: true},
		"the stored policy": {policy: corev1.PullAlways},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ns := namespace(t)
			owner := &corev1.ConfigMap{ObjectMeta: objectMeta(ns, "owner")}
			create(t, owner)
			children := keep.Children{FieldOwner: "operator", Kinds: []client.ObjectList{&appsv1.StatefulSetList{}}}
			rollOut := func(image string, management appsv1.PodManagementPolicyType) corev1.Pod {
				eventually(t, image+" has rolled out", func() error {
					server := &appsv1.StatefulSet{ObjectMeta: objectMeta(ns, "db")}
					server.Spec = appsv1.StatefulSetSpec{Selector: selector("db"), Template: template("db", nil), PodManagementPolicy: management}
					server.Spec.Template.Spec.Containers[0].Image = image
					server.Spec.Template.Spec.Containers[0].ImagePullPolicy = test.policy
					return children.ApplyStages(t.Context(), c, owner, []client.Object{keep.With(server, keep.Replace)})
				})
				return pods(t, ns, "db")[0]
			}
			rollOut("db:latest", appsv1.OrderedReadyPodManagement)
			podBefore := rollOut("db:1", appsv1.OrderedReadyPodManagement)

			podAfter := rollOut("db:1", appsv1.ParallelPodManagement) // this field is immutable

			expect.Equal(t, "the pod has restarted", podAfter.UID != podBefore.UID, test.wantRestart)
		})
	}
}
