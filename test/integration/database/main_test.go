// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package database_test runs examples/database on a real API server, and on the simulated cluster
// if the server has one. For a Database, that operator creates a password, PVCs, a StatefulSet for
// the server, a migration Job for each image, and a Deployment for the application.
//
// TestNoDataIsLost and TestFaults generate their cases. Their comments say what judges a case, and
// how to repeat one.
package database_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// expandableClass is the name of a StorageClass that allows volume expansion.
const expandableClass = "growing"

var (
	cfg    *rest.Config  // has all permissions
	live   client.Client // has no cache, and another field owner than the operator
	scheme *runtime.Scheme

	// hasCluster is false under "make test-stock", whose plain kube-apiserver has no controllers.
	hasCluster = !harness.IsStock()
)

func newEnvironment() *envtest.Environment {
	return &envtest.Environment{
		Cluster:                  hasCluster,
		CRDDirectoryPaths:        []string{"../../../examples/database/crd.yaml"},
		ControlPlaneStartTimeout: harness.StartLimit,
	}
}

func TestMain(m *testing.M) {
	ctrl.SetLogger(zap.New())
	os.Exit(harness.Run(m, newEnvironment(), connect))
}

// connect sets the package's variables, and creates the StorageClass.
func connect(admin *rest.Config) (err error) {
	cfg = admin
	scheme, err = reconciler.NewScheme()
	if err != nil {
		return err
	}

	err = storagev1.AddToScheme(scheme)
	if err != nil {
		return err
	}

	live, err = client.New(cfg, client.Options{Scheme: scheme, FieldOwner: "somebody"})
	if err != nil {
		return err
	}
	return live.Create(context.Background(), storageClass())
}

func storageClass() *storagev1.StorageClass {
	return &storagev1.StorageClass{
		ObjectMeta:           metav1.ObjectMeta{Name: expandableClass},
		Provisioner:          "wherry.dev/simulated",
		AllowVolumeExpansion: new(true),
	}
}

func createNamespace(t *testing.T) string {
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "database-"}}
	harness.Must(t, live.Create(t.Context(), ns))
	return ns.Name
}

func objectMeta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}

// newDatabase returns the Database "shop".
func newDatabase(namespace string) *reconciler.Database {
	return &reconciler.Database{
		ObjectMeta: objectMeta(namespace, "shop"),
		Spec: reconciler.Spec{
			Image:        "shop:1",
			Storage:      resource.MustParse("1Gi"),
			StorageClass: new(expandableClass),
			Replicas:     1,
		},
	}
}

// readIfExists fills obj, and reports whether it exists.
func readIfExists(t *testing.T, obj client.Object) bool {
	t.Helper()
	err := live.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
	harness.Must(t, client.IgnoreNotFound(err))
	return err == nil
}

// mustRead fills obj, which must exist.
func mustRead(t *testing.T, obj client.Object) {
	t.Helper()
	harness.Must(t, live.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
}

func mergePatch(t *testing.T, obj client.Object, patch string) error {
	return live.Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch)))
}

// checkReadyReason reads db, and returns an error unless its Ready condition has this reason for
// the current generation.
func checkReadyReason(t *testing.T, db *reconciler.Database, reason string) error {
	readIfExists(t, db)
	ready := meta.FindStatusCondition(db.Status.Conditions, "Ready")
	if ready == nil || ready.ObservedGeneration != db.Generation {
		return errors.New("there is no Ready condition for the current generation")
	}
	if ready.Reason != reason {
		return fmt.Errorf("%s: %s", ready.Reason, ready.Message)
	}
	return nil
}
