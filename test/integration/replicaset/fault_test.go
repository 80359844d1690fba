// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package replicaset_test

import (
	"flag"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/examples/replicaset/reconciler"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var plans = flag.Int("plans", 20, "how many plans TestFaults tries; 0 means all")

// TestFaults wants the right number of pods after each step, whatever fails on the way.
func TestFaults(t *testing.T) {
	harness.Need(t, harness.Snapshots)
	s, web := scheme(t), webPods(2)
	fault.Explore(t, &envtest.Environment{ControlPlaneStartTimeout: startLimit}, fault.Scenario{
		Options: ctrl.Options{Scheme: s},
		Setup: func(mgr ctrl.Manager) error {
			return (&reconciler.ReplicaSet{Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Scheme: s}).SetupWithManager(mgr)
		},
		Plans: *plans,
		Steps: []fault.Step{
			fault.Create(web), fault.Patch(web, `{"spec":{"replicas":3}}`), fault.Patch(web, `{"spec":{"replicas":1}}`), fault.Delete(web),
		},
	})
}

func webPods(replicas int32) *appsv1.ReplicaSet {
	labels := map[string]string{"app": "web"}
	return &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: &replicas,
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}},
			},
		},
	}
}
