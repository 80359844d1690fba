// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
	"github.com/wherry-dev/wherry/test/envtest"
)

// A cluster is the embedded API server that the measured programs run against. It is filled with
// Apps, the benchmark's custom resource, and their Secrets and pods. No controllers or kubelets run
// in it, so the benchmark makes their writes itself, as well as those of users.
type cluster struct {
	client.Client
	apps       int
	env        *envtest.Environment
	http       *http.Client
	kubeconfig string
	untouched  *envtest.Snapshot // before any operator ran
	// stepTimeout limits each step of a measurement, such as one run of a program. It is about ten
	// times as long as the longest step takes.
	stepTimeout time.Duration
}

// benchScheme contains the kinds that the benchmark itself creates or replays.
var benchScheme = func() *runtime.Scheme {
	scheme := workload.Scheme()
	utilruntime.Must(apiextensionsv1.AddToScheme(scheme))
	return scheme
}()

// The field managers that the benchmark acts as.
const (
	user        = client.FieldOwner("kubectl")
	kubelet     = client.FieldOwner("kubelet")
	controllers = client.FieldOwner("kube-controller-manager")
)

// cluster returns a cluster with the given number of Apps. The cluster is reused until the
// benchmark ends or asks for a different size.
func (b *bench) cluster(apps int) (*cluster, error) {
	if b.running != nil && b.running.apps == apps {
		return b.running, nil
	}
	if err := b.stopCluster(); err != nil {
		return nil, err
	}

	fmt.Printf("... creating a cluster with %d resources\n", apps)
	timeout := time.Minute + time.Duration(apps)*200*time.Millisecond
	c, err := startCluster(filepath.Join(b.dir, fmt.Sprint("kubeconfig-", apps)), timeout)
	if err != nil {
		return nil, err
	}
	c.apps = apps
	b.running = c

	if err := c.forEach(apps, c.create); err != nil {
		return nil, err
	}

	ctx, cancel := c.stepContext()
	defer cancel()
	c.untouched, err = c.env.Snapshot(ctx)
	return c, err
}

// untouchedCluster returns the cluster of the usual size, as it was before any operator ran.
func (b *bench) untouchedCluster() (*cluster, error) {
	c, err := b.cluster(b.resources)
	if err != nil {
		return nil, err
	}
	return c, c.reset()
}

// inOwnCluster wraps a measurement so that it runs in an empty cluster of its own, where its
// objects can't skew other measurements. The shared cluster keeps running meanwhile, because
// refilling it would be slow.
func inOwnCluster(measure func(*bench, *cluster) ([]result, error)) func(*bench) ([]result, error) {
	return func(b *bench) ([]result, error) {
		c, err := startCluster(filepath.Join(b.dir, "kubeconfig-own"), 15*time.Minute)
		if err != nil {
			return nil, err
		}

		results, err := measure(b, c)
		return results, errors.Join(err, c.env.Stop())
	}
}

// startCluster starts an API server with only the App CRD installed, and writes its kubeconfig.
func startCluster(kubeconfig string, stepTimeout time.Duration) (*cluster, error) {
	c := &cluster{
		kubeconfig:  kubeconfig,
		stepTimeout: stepTimeout,
		env: &envtest.Environment{
			CRDDirectoryPaths:     []string{"internal/workload/crd.yaml"},
			ErrorIfCRDPathMissing: true,
			UseExistingCluster:    new(false),
			WithoutControllers:    []string{"all"}, // their CPU time would count as the server's
		},
	}
	// Use a large range, because each App's Service needs a ClusterIP.
	c.env.ControlPlane.GetAPIServer().Configure().Set("service-cluster-ip-range", "10.0.0.0/14")
	config, err := c.env.Start()
	if err != nil {
		return nil, err
	}

	if err := c.connect(config); err != nil {
		return nil, errors.Join(err, c.env.Stop())
	}
	return c, nil
}

// connect creates the benchmark's own clients, and the kubeconfig for the measured programs.
func (c *cluster) connect(config *rest.Config) (err error) {
	config.QPS = -1 // no rate limit
	c.http, err = rest.HTTPClientFor(config)
	if err != nil {
		return err
	}
	c.Client, err = client.New(config, client.Options{Scheme: benchScheme, HTTPClient: c.http})
	if err != nil {
		return err
	}
	return os.WriteFile(c.kubeconfig, c.env.KubeConfig, 0o600)
}

func (b *bench) stopCluster() error {
	c := b.running
	if c == nil {
		return nil
	}
	b.running = nil
	return c.env.Stop()
}

// stepContext returns a context that ends after c.stepTimeout.
func (c *cluster) stepContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), c.stepTimeout)
}

// reset restores the objects to their state before any operator ran.
func (c *cluster) reset() error {
	ctx, cancel := c.stepContext()
	defer cancel()
	return c.env.Restore(ctx, c.untouched)
}

// forEach calls do for the first n Apps, a few at a time.
func (c *cluster) forEach(n int, do func(ctx context.Context, i int) error) error {
	ctx, cancel := c.stepContext()
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(4)
	for i := range n {
		group.Go(func() error { return do(ctx, i) })
	}
	return group.Wait()
}

// create creates App i with its Secrets and pods.
func (c *cluster) create(ctx context.Context, i int) error {
	app := workload.NewApp(i)
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: app.Namespace}}
	err := client.IgnoreAlreadyExists(c.Create(ctx, namespace))
	err = errors.Join(err, c.Create(ctx, app, user))
	for _, secret := range workload.NewSecrets(i) {
		err = errors.Join(err, c.Create(ctx, secret, user))
	}
	for _, pod := range workload.NewPods(i) {
		status := pod.Status.DeepCopy() // Create resets it
		err = errors.Join(err, c.Create(ctx, pod, controllers))
		pod.Status = *status
		err = errors.Join(err, c.Status().Update(ctx, pod, kubelet))
	}
	return err
}

// serverCPU returns the seconds of CPU time that the API server has used so far.
func (c *cluster) serverCPU() (seconds float64, err error) {
	ctx, cancel := c.stepContext()
	defer cancel()
	url := strings.TrimSuffix(c.env.Config.Host, "/") + "/metrics"
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Accept-Encoding", "identity") // compressing would cost the server CPU time

	answer, err := c.http.Do(req)
	if err != nil {
		return 0, err
	}
	text, err := io.ReadAll(answer.Body)
	if err := errors.Join(err, answer.Body.Close()); err != nil {
		return 0, err
	}

	_, value, _ := strings.Cut(string(text), "\nprocess_cpu_seconds_total ")
	if _, err := fmt.Sscan(value, &seconds); err != nil {
		return 0, fmt.Errorf("the server's metrics (%s) have no CPU time: %w", answer.Status, err)
	}
	return seconds, nil
}
