// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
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

// TestWebsiteController follows the sample from its creation to its deletion. The operator runs
// with its own RBAC role, so a missing permission fails the test.
func TestWebsiteController(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme, appsv1.AddToScheme, corev1.AddToScheme,
		discoveryv1.AddToScheme)
	obj := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})

	// While its Secret is missing, the object waits.
	obj.Spec.SecretName = "settings"
	must(t, operator.Create(t.Context(), obj))
	operator.WaitForReason(t, obj, "SecretMissing")

	// Once the Secret exists, the object becomes ready.
	secret := &corev1.Secret{Namespace: obj.Namespace, Name: "settings"}
	must(t, operator.Create(t.Context(), secret))
	operator.WaitForCondition(t, obj, "Ready")

	// A restart of the operator must change no child.
	operator.CheckRestart(t, obj)

	// A ready object has a Service, and a Deployment whose pods are all available.
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &corev1.Service{}))
	var before, after appsv1.Deployment
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &before))
	if got := before.Status.AvailableReplicas; got != *obj.Spec.Replicas {
		t.Errorf("%d pods are available, want %d", got, *obj.Spec.Replicas)
	}

	// The Service reaches a ready pod. A wrong selector or targetPort fails here.
	operator.Eventually(t, func() error {
		var list discoveryv1.EndpointSliceList
		ofService := client.MatchingLabels{discoveryv1.LabelServiceName: obj.Name}
		must(t, operator.List(t.Context(), &list, client.InNamespace(obj.Namespace), ofService))

		isReady := func(e discoveryv1.Endpoint) bool { return *e.Conditions.Ready }
		isWeb := func(p discoveryv1.EndpointPort) bool { return *p.Port == 8080 }
		for _, s := range list.Items {
			if slices.ContainsFunc(s.Endpoints, isReady) && slices.ContainsFunc(s.Ports, isWeb) {
				return nil
			}
		}
		return errors.New("the Service has no ready endpoint on port 8080: " +
			"check its selector and its targetPort")
	})

	// Changing the Secret starts a rollout, which shows as a new generation of the Deployment.
	secret.StringData = map[string]string{"TOKEN": "new"}
	must(t, operator.Update(t.Context(), secret))
	operator.Eventually(t, func() error {
		must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &after))
		if after.Generation == before.Generation {
			return errors.New("the changed Secret has started no rollout")
		}
		return nil
	})

	// A changed field reaches the child. Copy this step for each field that you add.
	patch := client.MergeFrom(obj.DeepCopy())
	obj.Spec.HTML = "changed"
	must(t, operator.Patch(t.Context(), obj, patch))
	operator.WaitForCondition(t, obj, "Ready")
	must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &after))
	want := corev1.EnvVar{Name: "HTML", Value: "changed"}
	if got := after.Spec.Template.Spec.Containers[0].Env; !slices.Contains(got, want) {
		t.Errorf("the pods have the variables %v, want %v among them", got, want)
	}

	// No other spec may cause a panic, and no omitted field an invalid child. This check deletes
	// the object and its children, and creates the object again.
	//
	// The operator acts on invented values here, and a switch can turn on code that calls a real
	// service. So give it only fakes of outside systems.
	operator.CheckSpecs(t, obj)

	// A deleted object disappears. If it has a finalizer, the operator must remove that first.
	must(t, operator.Delete(t.Context(), obj))
	operator.WaitUntilGone(t, obj)
}

// TestFaults checks that the controller recovers from failures. fault.Explore runs the steps once
// without a fault, and then repeats them with one fault at a time, such as a crash between two
// writes. Each run must end with the same objects as the first.
func TestFaults(t *testing.T) {
	// Each injected fault would be logged as an error, so discard the log.
	ctrl.SetLogger(zap.New(zap.WriteTo(io.Discard)))

	sample := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})
	secret := &corev1.Secret{Namespace: sample.Namespace, Name: "settings"}

	// The default scheme already has the built-in kinds.
	scheme := apiutil.DefaultScheme()
	must(t, v1alpha1.AddToScheme(scheme))

	// Explore only compares runs with each other. Without this check, a reconciler that fails in
	// every run would pass.
	isReady := func(ctx context.Context, c client.Client) error {
		var obj v1alpha1.Website
		err := c.Get(ctx, client.ObjectKeyFromObject(sample), &obj)
		if err == nil && !apimeta.IsStatusConditionTrue(obj.Status.Conditions, "Ready") {
			return fmt.Errorf("the sample is not ready: %+v", obj.Status.Conditions)
		}
		return err
	}

	// Cluster adds Kubernetes' controllers and a simulated node, so that pods become ready.
	env := &envtest.Environment{
		Cluster:                  true,
		ControlPlaneStartTimeout: 2 * time.Minute,
		CRDDirectoryPaths:        []string{"../../config/crd/bases", "../prerequisites"},
	}

	fault.Explore(t, env, fault.Scenario{
		Options: ctrl.Options{
			Scheme: scheme,
			// As in cmd/main.go, the manager's cache holds no Secrets.
			Client: client.Options{
				Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}},
			},
		},
		Setup: func(mgr ctrl.Manager) error {
			return (&controller.WebsiteReconciler{Client: mgr.GetClient()}).SetupWithManager(mgr)
		},
		Steps: []fault.Step{
			fault.Create(sample),
			fault.Patch(sample, `{"spec":{"secretName":"settings"}}`),
			fault.Create(secret),
			fault.Patch(sample, `{"spec":{"replicas":1}}`),
			isReady,
			fault.Delete(sample),
		},
	})
}
