// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package database_test runs examples/database on a real API server, and on the simulated cluster where the server has one.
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

const growing = "growing" // a StorageClass whose claims can grow

var (
	cfg    *rest.Config
	live   client.Client // reads from the server, and writes as somebody else
	scheme *runtime.Scheme

	// hasCluster is false for a stock server, which has no controllers. make test-stock sets the variable.
	hasCluster = os.Getenv("WHERRY_STOCK_SCENARIOS") == ""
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
		ObjectMeta: metav1.ObjectMeta{Name: growing}, Provisioner: "wherry.dev/simulated", AllowVolumeExpansion: new(true),
	}
}

func newNamespace(t *testing.T) string {
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "database-"}}
	harness.Must(t, live.Create(t.Context(), ns))
	return ns.Name
}

func named(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}

func shop(namespace string) *reconciler.Database {
	return &reconciler.Database{
		ObjectMeta: named(namespace, "shop"),
		Spec:       reconciler.Spec{Image: "shop:1", Storage: resource.MustParse("1Gi"), StorageClass: new(growing), Replicas: 1},
	}
}

// read fills obj, and reports whether it exists.
func read(t *testing.T, obj client.Object) bool {
	t.Helper()
	err := live.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
	harness.Must(t, client.IgnoreNotFound(err))
	return err == nil
}

func merge(t *testing.T, obj client.Object, patch string) error {
	return live.Patch(t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(patch)))
}

// hasReason returns nil if the condition Ready of a Database is about its spec, and has a reason.
func hasReason(t *testing.T, db *reconciler.Database, reason string) error {
	read(t, db)
	ready := meta.FindStatusCondition(db.Status.Conditions, "Ready")
	if ready == nil || ready.ObservedGeneration != db.Generation {
		return errors.New("the status is not about the spec")
	}
	if ready.Reason != reason {
		return fmt.Errorf("%s: %s", ready.Reason, ready.Message)
	}
	return nil
}
