// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
	"github.com/wherry-dev/wherry/examples/operator/internal/controller"
)

func TestWebsiteController(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, appsv1.AddToScheme, corev1.AddToScheme)
	obj := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})
	obj.Spec.SecretName = "settings"
	must(t, operator.Create(t.Context(), obj))
	operator.WaitForReason(t, obj, "SecretMissing")

	secret := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: "settings"}}
	must(t, operator.Create(t.Context(), secret))
	operator.WaitForCondition(t, obj, "Ready")
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &corev1.Service{}))
	var before, after appsv1.Deployment
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &before))
	if got := before.Status.AvailableReplicas; got != *obj.Spec.Replicas {
		t.Errorf("%d pods are available, want %d", got, *obj.Spec.Replicas)
	}

	secret.StringData = map[string]string{"TOKEN": "new"}
	must(t, operator.Update(t.Context(), secret))
	operator.Eventually(t, func() error {
		must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &after))
		if after.Generation == before.Generation {
			return errors.New("the changed Secret has started no rollout")
		}
		return nil
	})

	must(t, operator.Delete(t.Context(), obj))
	operator.WaitUntilGone(t, obj)
}

// TestFaults runs the controller with a failure at each of its writes, and wants the same objects as without one.
func TestFaults(t *testing.T) {
	ctrl.SetLogger(zap.New(zap.WriteTo(io.Discard))) // every fault would be logged as an error
	sample := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})
	secret := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: sample.Namespace, Name: "settings"}}
	scheme := apiutil.DefaultScheme() // it knows the kinds of Kubernetes
	must(t, v1alpha1.AddToScheme(scheme))
	// Explore accepts an error that a later step ends. Without this step, a reconciler that always fails would pass.
	isReady := func(ctx context.Context, c client.Client) error {
		var obj v1alpha1.Website
		err := c.Get(ctx, client.ObjectKeyFromObject(sample), &obj)
		if err == nil && !apimeta.IsStatusConditionTrue(obj.Status.Conditions, "Ready") {
			return fmt.Errorf("the sample is not ready: %+v", obj.Status.Conditions)
		}
		return err
	}
	crds := []string{"../../config/crd/bases", "../prerequisites"}
	env := &envtest.Environment{Cluster: true, ControlPlaneStartTimeout: 2 * time.Minute, CRDDirectoryPaths: crds}
	fault.Explore(t, env, fault.Scenario{
		Options: ctrl.Options{Scheme: scheme, Client: client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}}},
		Setup: func(mgr ctrl.Manager) error {
			return (&controller.WebsiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr)
		},
		Steps: []fault.Step{
			fault.Create(sample), fault.Patch(sample, `{"spec":{"secretName":"settings"}}`), fault.Create(secret), isReady, fault.Delete(sample),
		},
	})
}
