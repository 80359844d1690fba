// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package replicaset_test tests the ReplicaSet example with a real API server and a manager.
package replicaset_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/reconciler"
	"github.com/wherry-dev/wherry/manager/config"
	"github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
)

// startLimit is the time in which a server must be ready, on a busy machine.
const startLimit = 2 * time.Minute

const (
	// timeout is the time in which the cluster must reach an expected state.
	timeout = time.Minute
	// pollInterval is the time between two checks.
	pollInterval = 20 * time.Millisecond
	// stableTime is how long an expected state must last.
	stableTime = 300 * time.Millisecond
)

func scheme(t *testing.T) *runtime.Scheme {
	t.Helper()
	s := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{appsv1.AddToScheme, corev1.AddToScheme, coordinationv1.AddToScheme} {
		if err := add(s); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// cluster is an API server with the example's controller.
type cluster struct {
	*testing.T
	env  *envtest.Environment
	live client.Client
}

// newCluster starts an API server and the example's controller, until the test ends.
func newCluster(t *testing.T) *cluster {
	c := &cluster{T: t, env: &envtest.Environment{ControlPlaneStartTimeout: startLimit, ControlPlane: envtest.ControlPlane{
		APIServer: &envtest.APIServer{CertDir: t.TempDir()},
		Etcd:      &envtest.Etcd{DataDir: t.TempDir()},
	}}}
	cfg, err := c.env.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.env.Stop(); err != nil {
			t.Error(err)
		}
	})
	if c.live, err = client.New(cfg, client.Options{Scheme: scheme(t)}); err != nil {
		t.Fatal(err)
	}
	manage(t, cfg)
	return c
}

// workers is the number of workers of both controllers.
const workers = 5

// manage runs the example's controller until the test ends.
func manage(t *testing.T, cfg *rest.Config) {
	t.Helper()
	s := scheme(t)
	mgr, err := ctrl.NewManager(cfg, ctrl.Options{
		Scheme: s, Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{MaxConcurrentReconciles: workers},
	})
	if err != nil {
		t.Fatal(err)
	}
	rs := &reconciler.ReplicaSet{Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Scheme: s}
	if err := rs.SetupWithManager(mgr); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		cancel()
		select {
		case err := <-done:
			if err != nil {
				t.Errorf("manager: %v", err)
			}
		case <-time.After(timeout):
			t.Errorf("the manager did not stop within %v", timeout)
		}
	})
}

// restart restarts the server with the same data folder and port.
func (c *cluster) restart() {
	c.Helper()
	host, err := url.Parse(c.env.Config.Host)
	if err != nil {
		c.Fatal(err)
	}
	port, err := strconv.Atoi(host.Port())
	if err != nil {
		c.Fatal(err)
	}
	c.env.ControlPlane.APIServer.SecurePort = port
	if err := c.env.Stop(); err != nil {
		c.Fatal(err)
	}
	if _, err := c.env.Start(); err != nil {
		c.Fatal(err)
	}
}

// create creates a ReplicaSet with n replicas.
func (c *cluster) create(name string, n int32) *appsv1.ReplicaSet {
	c.Helper()
	labels := map[string]string{"app": name}
	rs := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: ptr.To(n),
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "example.com/c:1"}}},
			},
		},
	}
	if err := c.live.Create(c.Context(), rs); err != nil {
		c.Fatal(err)
	}
	return rs
}

// scale sets the number of replicas, like kubectl scale.
func (c *cluster) scale(rs *appsv1.ReplicaSet, n int32) {
	c.Helper()
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, n))
	if err := c.live.Patch(c.Context(), rs, patch); err != nil {
		c.Fatal(err)
	}
}

// pods returns the pods that rs controls, by UID.
func (c *cluster) pods(rs *appsv1.ReplicaSet) map[types.UID]corev1.Pod {
	c.Helper()
	var list corev1.PodList
	if err := c.live.List(c.Context(), &list, client.InNamespace(rs.Namespace), client.MatchingLabels(rs.Spec.Selector.MatchLabels)); err != nil {
		c.Fatal(err)
	}
	pods := map[types.UID]corev1.Pod{}
	for _, pod := range list.Items {
		if metav1.IsControlledBy(&pod, rs) && pod.DeletionTimestamp == nil {
			pods[pod.UID] = pod
		}
	}
	return pods
}

// expect waits until rs has n pods and reports them in its status, and checks that this state lasts.
func (c *cluster) expect(rs *appsv1.ReplicaSet, n int) {
	c.Helper()
	deadline := time.Now().Add(timeout)
	for err := c.is(rs, n); err != nil; err = c.is(rs, n) {
		if time.Now().After(deadline) {
			c.Fatalf("after %v: %v", timeout, err)
		}
		time.Sleep(pollInterval) // the server is another process, so there is nothing to wait for
	}
	for until := time.Now().Add(stableTime); time.Now().Before(until); time.Sleep(pollInterval) {
		if err := c.is(rs, n); err != nil {
			c.Fatalf("the expected state did not last: %v", err)
		}
	}
}

func (c *cluster) is(rs *appsv1.ReplicaSet, n int) error {
	var now appsv1.ReplicaSet
	if err := c.live.Get(c.Context(), client.ObjectKeyFromObject(rs), &now); err != nil {
		return err
	}
	var errs []error
	if got := len(c.pods(rs)); got != n {
		errs = append(errs, fmt.Errorf("%d pods, want %d", got, n))
	}
	if got := now.Status.Replicas; int(got) != n {
		errs = append(errs, fmt.Errorf("status.replicas %d, want %d", got, n))
	}
	if now.Status.ObservedGeneration != now.Generation {
		errs = append(errs, fmt.Errorf("status.observedGeneration %d, want %d", now.Status.ObservedGeneration, now.Generation))
	}
	return errors.Join(errs...)
}

// TestServerRestart restarts the server while the manager is running. The objects must be the same, resource versions must not
// decrease, and the manager must continue.
func TestServerRestart(t *testing.T) {
	c := newCluster(t)
	rs := c.create("web", 3)
	c.expect(rs, 3)
	before := c.pods(rs)

	c.restart()
	after := c.pods(rs)
	if len(after) != len(before) {
		t.Errorf("%d pods after the restart, want %d as before", len(after), len(before))
	}
	for uid, pod := range before {
		if after[uid].ResourceVersion != pod.ResourceVersion {
			t.Errorf("pod %s: version %q after the restart, %q before it", pod.Name, after[uid].ResourceVersion, pod.ResourceVersion)
		}
	}
	c.scale(rs, 6)
	c.expect(rs, 6)
	newest := slices.MaxFunc(slices.Collect(maps.Values(before)), func(a, b corev1.Pod) int { return version(t, a) - version(t, b) })
	for uid, pod := range c.pods(rs) {
		if _, old := before[uid]; !old && version(t, pod) <= version(t, newest) {
			t.Errorf("pod %s was created after the restart with version %s, but an older pod has %s", pod.Name, pod.ResourceVersion, newest.ResourceVersion)
		}
	}
}

func version(t *testing.T, pod corev1.Pod) int {
	t.Helper()
	v, err := strconv.Atoi(pod.ResourceVersion)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestCheckNoOtherController(t *testing.T) {
	c := newCluster(t)
	if err := reconciler.CheckNoOtherController(t.Context(), c.live); err != nil {
		t.Fatalf("refused in a cluster without another controller: %v", err)
	}
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-controller-manager"},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity:       ptr.To("node1_42"),
			LeaseDurationSeconds: ptr.To[int32](15),
			RenewTime:            ptr.To(metav1.NewMicroTime(time.Now())),
		},
	}
	if err := c.live.Create(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	refused(t, c.live, "node1_42", "--force")
	lease.Spec.RenewTime = ptr.To(metav1.NewMicroTime(time.Now().Add(-time.Minute)))
	if err := c.live.Update(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	if err := reconciler.CheckNoOtherController(t.Context(), c.live); err != nil {
		t.Fatalf("refused because of an expired lease: %v", err)
	}
	rs := c.create("web", 1)
	c.expect(rs, 1)
	status := rs.DeepCopy()
	status.Status.Replicas = 1
	status.Status.FullyLabeledReplicas = 1
	if err := c.live.Status().Patch(t.Context(), status, client.RawPatch(types.MergePatchType, []byte(`{"status":{"availableReplicas":0,"replicas":1,"conditions":[{"type":"X","status":"True"}]}}`)), client.FieldOwner("kube-controller-manager")); err != nil {
		t.Fatal(err)
	}
	refused(t, c.live, "default/web", "--force")
}

func refused(t *testing.T, live client.Reader, want ...string) {
	t.Helper()
	err := reconciler.CheckNoOtherController(t.Context(), live)
	if err == nil {
		t.Fatal("not refused")
	}
	for _, s := range want {
		if !strings.Contains(err.Error(), s) {
			t.Errorf("%q does not contain %q", err, s)
		}
	}
}
