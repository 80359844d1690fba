// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"errors"
	"io"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
	"github.com/wherry-dev/wherry/examples/operator/internal/controller"
)

func TestWebsiteController(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, appsv1.AddToScheme, corev1.AddToScheme)
	obj := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})
	must(t, operator.Create(t.Context(), obj))
	operator.WaitForCondition(t, obj, "Ready")

	*obj.Spec.Replicas++
	must(t, operator.Update(t.Context(), obj))
	operator.WaitForCondition(t, obj, "Ready")
	var deployment appsv1.Deployment
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &deployment))
	if got := deployment.Status.AvailableReplicas; got != *obj.Spec.Replicas {
		t.Errorf("%d pods are available, want %d", got, *obj.Spec.Replicas)
	}

	operator.Eventually(t, func() error {
		var events corev1.EventList
		must(t, operator.List(t.Context(), &events, client.MatchingFields{"involvedObject.uid": string(obj.UID), "reason": "Available"}))
		if len(events.Items) == 0 {
			return errors.New("no event says that it is available")
		}
		return nil
	})
}

// TestFaults runs the controller with a failure at each of its writes, and wants the same objects as without one.
func TestFaults(t *testing.T) {
	ctrl.SetLogger(zap.New(zap.WriteTo(io.Discard))) // every fault would be logged as an error
	sample := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})
	scheme := schemeOf(t, v1alpha1.AddToScheme, appsv1.AddToScheme)
	env := &envtest.Environment{Cluster: true, ControlPlaneStartTimeout: 2 * time.Minute, CRDDirectoryPaths: []string{"../../config/crd/bases"}}
	fault.Explore(t, env, fault.Scenario{
		Options: ctrl.Options{Scheme: scheme},
		Setup: func(mgr ctrl.Manager) error {
			return (&controller.WebsiteReconciler{Client: mgr.GetClient(), Recorder: mgr.GetEventRecorder("test")}).SetupWithManager(mgr)
		},
		Steps: []fault.Step{fault.Create(sample), fault.Patch(sample, `{"spec":{"replicas":3}}`), fault.Delete(sample)},
	})
}
