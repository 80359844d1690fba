// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// timeout is the time limit for everything but the start of a server.
const timeout = time.Minute

// All tests except TestModel share a server. Each test has its own namespaces.
var (
	config *rest.Config // has all permissions
	scheme = runtime.NewScheme()
	live   client.WithWatch // a client without a cache, for writes by others and for comparisons
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(run(m))
}

func run(m *testing.M) int {
	env := &envtest.Environment{CRDs: []*apiextensionsv1.CustomResourceDefinition{definition("widgets", "Widget")}}
	return harness.Run(m, env, func(admin *rest.Config) (err error) {
		types := runtime.NewSchemeBuilder(corev1.AddToScheme, appsv1.AddToScheme, rbacv1.AddToScheme, apiextensionsv1.AddToScheme, addWidget)
		if err := types.AddToScheme(scheme); err != nil {
			return err
		}
		config = admin
		config.QPS = -1
		live, err = client.NewWithWatch(config, client.Options{Scheme: scheme})
		return err
	})
}

// newCluster returns a cluster whose client reads all forms from the cache, including its own writes.
func newCluster(t *testing.T, cfg *rest.Config, opts ...cluster.Option) cluster.Cluster {
	t.Helper()
	c, err := cluster.New(cfg, append([]cluster.Option{func(o *cluster.Options) {
		o.Scheme = scheme
		o.Client.Cache = &client.CacheOptions{Unstructured: true}
	}}, opts...)...)
	must(t, err)
	return c
}

// begin starts a cluster, until the test ends.
func begin(t *testing.T, c cluster.Cluster) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- c.Start(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	if !c.GetCache().WaitForCacheSync(t.Context()) {
		t.Fatal("the cache did not start")
	}
}

// start creates and starts a cluster.
func start(t *testing.T, cfg *rest.Config, opts ...cluster.Option) cluster.Cluster {
	t.Helper()
	c := newCluster(t, cfg, opts...)
	begin(t, c)
	return c
}

var (
	must       = harness.Must
	eventually = harness.Within
)

// namespace creates a namespace. It is not deleted, because the server stops after the tests.
func namespace(t *testing.T) string {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "t-"}}
	must(t, live.Create(t.Context(), ns))
	return ns.Name
}
