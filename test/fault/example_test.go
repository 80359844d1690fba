// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault_test

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"
)

// backupReconciler is the code under test. It copies the key "config" of a ConfigMap to a Secret.
type backupReconciler struct{ client.Client }

func (r *backupReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var source corev1.ConfigMap
	if err := r.Get(ctx, req.NamespacedName, &source); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if source.Data["config"] == "" {
		return ctrl.Result{}, nil
	}

	backup := &corev1.Secret{Namespace: req.Namespace, Name: req.Name}
	_, err := controllerutil.CreateOrUpdate(ctx, r.Client, backup, func() error {
		backup.Data = map[string][]byte{"config": []byte(source.Data["config"])}
		return ctrl.SetControllerReference(&source, backup, r.Scheme())
	})
	return ctrl.Result{}, err
}

// Rename this function to TestFaults, so that go test runs it.
func testFaults(t *testing.T) {
	// Explore calls setup again after each simulated crash, so it must create a new reconciler.
	setup := func(mgr ctrl.Manager) error {
		return ctrl.NewControllerManagedBy(mgr).
			For(&corev1.ConfigMap{}).
			Owns(&corev1.Secret{}).
			Complete(&backupReconciler{mgr.GetClient()})
	}

	source := &corev1.ConfigMap{
		Namespace: "default",
		Name:      "settings",
		Data:      map[string]string{"config": "first"},
	}

	// Without this step, a reconciler that does nothing would pass.
	hasBackup := func(ctx context.Context, c client.Client) error {
		return c.Get(ctx, client.ObjectKeyFromObject(source), &corev1.Secret{})
	}

	// For your own kinds, also set Environment.CRDDirectoryPaths and Scenario.Options.Scheme.
	env := &envtest.Environment{ControlPlaneStartTimeout: 2 * time.Minute}
	fault.Explore(t, env, fault.Scenario{
		Setup: setup,
		Steps: []fault.Step{
			fault.Create(source),
			fault.Patch(source, `{"data":{"config":"second"}}`),
			hasBackup,
			fault.Delete(source),
		},
		Plans: 5, // remove this line to try every fault
	})
}

// This is a complete test file, with the controller that it tests.
func ExampleExplore() {
	_ = testFaults // needs the *testing.T of a test
}
