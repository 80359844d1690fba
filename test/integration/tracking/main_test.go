// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package tracking_test runs controllers with TrackReads on a real API server. Such a controller
// needs no Watches or Owns: it reconciles an object again when something changes that the last
// reconcile has read.
package tracking_test

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/test/envtest"
)

var (
	cfg    *rest.Config  // the server that all tests share
	live   client.Client // reads from the server, and writes as somebody else
	scheme = runtime.NewScheme()
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(zap.New())
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run starts the API server with the CRD of Site, and runs the tests.
func run(m *testing.M) (err error) {
	version := schema.GroupVersion{Group: "example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Site{}, &SiteList{})
	metav1.AddToGroupVersion(scheme, version)
	if err := errors.Join(corev1.AddToScheme(scheme), rbacv1.AddToScheme(scheme)); err != nil {
		return err
	}

	env := &envtest.Environment{
		ControlPlaneStartTimeout: 2 * time.Minute,
		CRDDirectoryPaths:        []string{"testdata"},
	}
	env.CRDInstallOptions.MaxTime = timeout
	if cfg, err = env.Start(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Stop()) }()

	if live, err = client.New(cfg, client.Options{Scheme: scheme, FieldOwner: "somebody"}); err != nil {
		return err
	}
	m.Run() // the test binary exits with its result when TestMain returns
	return nil
}
