// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	upstream "sigs.k8s.io/controller-runtime"
	upstreamclient "sigs.k8s.io/controller-runtime/pkg/client"
	upstreamconfig "sigs.k8s.io/controller-runtime/pkg/config"
	upstreammetrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// TestReplicaSetThroughARestart runs the example's program as a leader with 600 pods, beside a leader on controller-runtime that
// caches the same pods. After a restart each must follow a scale and replace a deleted pod.
//
// The new server process is started ahead, behind the same address. So the outage is equally long on every machine; on a busy one,
// a start takes longer than any leader with the default lease survives.
func TestReplicaSetThroughARestart(t *testing.T) {
	const pods, step, more = 600, 40, 5
	p := newPlane(t)
	ctx, front := t.Context(), newProxy(t, p.APIServer.HostPort())
	stopExample := startExample(p, front.address)
	defer stopExample()
	startUpstream(p, front.address)

	_, events := p.watchPods()
	ours, theirs := podTemplate("ours"), podTemplate("theirs")
	set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "ours"},
		Spec: appsv1.ReplicaSetSpec{Replicas: new(int32(0)), Selector: metav1.SetAsLabelSelector(ours.Labels), Template: ours}}
	controller := &corev1.ReplicationController{ObjectMeta: metav1.ObjectMeta{Name: "theirs"},
		Spec: corev1.ReplicationControllerSpec{Template: &theirs}}
	must(t, errorOf(p.direct.AppsV1().ReplicaSets(namespace).Create(ctx, set, metav1.CreateOptions{})),
		errorOf(p.direct.CoreV1().ReplicationControllers(namespace).Create(ctx, controller, metav1.CreateOptions{})))
	// Hundreds of creations at once can keep a busy machine's server from renewing a lease in time.
	for n := int32(step); n <= pods; n += step {
		must(t, errorOf(p.direct.AppsV1().ReplicaSets(namespace).Patch(ctx, "ours", types.MergePatchType, scale(n), metav1.PatchOptions{})))
		p.expectStatus(n)
	}
	expectNewPods(t, events, pods, 1, 0)

	p.writeOtherKind()
	next := p.addServer()
	before, events := p.watchPods()
	if len(before) != pods+1 {
		t.Fatalf("there are %d pods, want %d", len(before), pods+1)
	}
	begun := time.Now()
	front.down()
	stopped := make(chan error, 1)
	go func() { stopped <- p.APIServer.Stop() }()
	defer func() { must(t, <-stopped) }()
	time.Sleep(outage)
	front.up(next.HostPort())

	core := p.direct.CoreV1()
	must(t, errorOf(p.direct.AppsV1().ReplicaSets(namespace).Patch(ctx, "ours", types.MergePatchType, scale(pods+more), metav1.PatchOptions{})),
		errorOf(core.ReplicationControllers(namespace).Patch(ctx, "theirs", types.MergePatchType, scale(1+more), metav1.PatchOptions{})),
		core.Pods(namespace).Delete(ctx, before[0].Name, metav1.DeleteOptions{}), // lists are sorted by name
		core.Pods(namespace).Delete(ctx, "theirs-0", metav1.DeleteOptions{}))
	created := expectNewPods(t, events, more+1, more+1, 2)
	noLater(t, "scaled", created["ours"][more-1].Sub(begun), created["theirs"][more-1].Sub(begun), sameAttempts)
	noLater(t, "complete", created["ours"][more].Sub(begun), created["theirs"][more].Sub(begun), sameAttempts)
	p.expectStatus(pods + more)
}

func scale(n int32) []byte { return fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, n) }

func podTemplate(app string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "example.com/c:1"}}},
	}
}

// watchPods returns the pods, and their changes from then on.
func (p *plane) watchPods() ([]corev1.Pod, watch.Interface) {
	pods := p.direct.CoreV1().Pods(namespace)
	list, err := pods.List(p.t.Context(), metav1.ListOptions{})
	must(p.t, err)
	// The server ends a watch that falls behind.
	events, err := watchtools.NewRetryWatcherWithContext(p.t.Context(), list.ResourceVersion, &toolscache.ListWatch{WatchFuncWithContext: pods.Watch})
	must(p.t, err)
	return list.Items, events
}

// expectNewPods checks that exactly so many pods are created and deleted. It returns the times of creation, by app.
func expectNewPods(t *testing.T, events watch.Interface, ours, theirs, deletions int) map[string][]time.Time {
	t.Helper()
	defer events.Stop()
	created, deleted, end := map[string][]time.Time{}, 0, time.After(limit)
	exact := func() bool {
		return len(created["ours"]) == ours && len(created["theirs"]) == theirs && deleted == deletions
	}
	for {
		select {
		case e := <-events.ResultChan():
			switch pod, ok := e.Object.(*corev1.Pod); {
			case !ok:
				t.Fatalf("the watch of pods ended: %v", e.Object)
			case e.Type == watch.Added:
				created[pod.Labels["app"]] = append(created[pod.Labels["app"]], time.Now())
			case e.Type == watch.Deleted:
				deleted++
			}
			if exact() {
				end = time.After(2 * time.Second) // the count must last
			}
		case <-end:
			if !exact() {
				t.Fatalf("the example created %d pods, controller-runtime %d, and %d were deleted; want %d, %d and %d",
					len(created["ours"]), len(created["theirs"]), deleted, ours, theirs, deletions)
			}
			return created
		}
	}
}

func (p *plane) expectStatus(replicas int32) {
	p.t.Helper()
	eventually(p.t, func() error {
		set, err := p.direct.AppsV1().ReplicaSets(namespace).Get(p.t.Context(), "ours", metav1.GetOptions{})
		if err == nil && set.Status.Replicas != replicas {
			return fmt.Errorf("status.replicas is %d, want %d", set.Status.Replicas, replicas)
		}
		return err
	})
}

// startExample builds and starts examples/replicaset. stop fails the test if the program has failed, as after losing its lease.
func startExample(p *plane, address string) (stop func()) {
	t, dir := p.t, p.t.TempDir()
	program, path := filepath.Join(dir, "replicaset"), filepath.Join(dir, "kubeconfig")
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", program, "github.com/wherry-dev/wherry/examples/replicaset")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v\n%s", err, out)
	}
	kubeconfig, err := p.admin.KubeConfig()
	must(t, err)
	must(t, os.WriteFile(path, bytes.ReplaceAll(kubeconfig, []byte(p.APIServer.HostPort()), []byte(address)), 0o600))
	cmd := exec.CommandContext(t.Context(), program, "--kubeconfig", path, "--leader-elect", "--webhook-port=-1") // the other side has none
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	must(t, cmd.Start())
	return func() {
		defer time.AfterFunc(limit, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Process.Signal(os.Interrupt) // Wait reports an earlier end
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("the example ended with %v:\n%s", err, &output)
		}
	}
}

// startUpstream runs a controller that creates the missing pods of ReplicationControllers, because the example takes every ReplicaSet.
func startUpstream(p *plane, address string) {
	mgr, err := upstream.NewManager(p.configFor(address), upstream.Options{
		LeaderElection: true, LeaderElectionID: "upstream", LeaderElectionNamespace: namespace,
		Metrics: upstreammetrics.Options{BindAddress: "0"}, Controller: upstreamconfig.Controller{SkipNameValidation: new(true)},
	})
	must(p.t, err)
	must(p.t, upstream.NewControllerManagedBy(mgr).For(&corev1.ReplicationController{}).Owns(&corev1.Pod{}).
		Complete(reconcile.AsReconciler(mgr.GetClient(), replicator{mgr.GetClient()})))
	background(p.t, mgr.Start)
}

type replicator struct{ upstreamclient.Client }

func (r replicator) Reconcile(ctx context.Context, owner *corev1.ReplicationController) (reconcile.Result, error) {
	for i := range *owner.Spec.Replicas {
		pod := &corev1.Pod{Spec: *owner.Spec.Template.Spec.DeepCopy(), ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: fmt.Sprint(owner.Name, "-", i), Labels: owner.Spec.Template.Labels,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("ReplicationController"))},
		}}
		err := r.Get(ctx, upstreamclient.ObjectKeyFromObject(pod), &corev1.Pod{})
		if apierrors.IsNotFound(err) {
			err = upstreamclient.IgnoreAlreadyExists(r.Create(ctx, pod))
		}
		if err != nil {
			return reconcile.Result{}, err
		}
	}
	return reconcile.Result{}, nil
}
