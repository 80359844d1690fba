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

// The names of the two workloads, which are also the "app" labels of their pods.
const (
	wherryApp   = "ours"   // a ReplicaSet, reconciled by examples/replicaset
	upstreamApp = "theirs" // a ReplicationController, reconciled on controller-runtime
)

// The ReplicaSet example runs as a leader with 600 pods, beside a leader on controller-runtime that
// caches the same pods. After a restart of the server, each must scale up and replace a deleted
// pod, without creating a pod too many.
//
// The restart is a switch to a second server that is already running. So the outage is equally long
// on every machine. On a busy one, a real start would outlast the default lease.
func TestReplicaSetThroughARestart(t *testing.T) {
	const initialPods, batchSize, extraPods = 600, 40, 5
	plane := startParallelControlPlane(t)
	balancer := startProxy(t, plane.APIServer.HostPort())
	stopExample := startExample(plane, balancer.address)
	defer stopExample()
	startUpstreamController(plane, balancer.address)

	_, events := plane.watchPods()
	plane.createWorkloads()
	// Hundreds of creations at once can keep a busy machine's server from renewing a lease in time.
	for replicas := int32(batchSize); replicas <= initialPods; replicas += batchSize {
		plane.scaleReplicaSet(replicas)
		plane.waitForReplicaSetStatus(replicas)
	}
	expectPodEvents(t, events, podCounts{createdByWherry: initialPods, createdByUpstream: 1})

	plane.advanceRevision()
	nextServer := plane.addServer()
	podsBefore, events := plane.watchPods()
	if len(podsBefore) != initialPods+1 {
		t.Fatalf("there are %d pods, want %d", len(podsBefore), initialPods+1)
	}

	// Switch servers.
	outageStart := time.Now()
	balancer.down()
	stopped := make(chan error, 1)
	go func() { stopped <- plane.APIServer.Stop() }()
	defer func() { must(t, <-stopped) }()
	time.Sleep(outageDuration)
	balancer.up(nextServer.HostPort())

	// Scale both workloads up, and delete one pod of each. The pods of wherryApp sort first.
	plane.scaleReplicaSet(initialPods + extraPods)
	plane.scaleReplicationController(1 + extraPods)
	for _, name := range []string{podsBefore[0].Name, upstreamApp + "-0"} {
		must(t, plane.clientset.CoreV1().Pods(namespace).Delete(t.Context(), name, metav1.DeleteOptions{}))
	}

	const newPods = extraPods + 1
	createdAt := expectPodEvents(t, events, podCounts{createdByWherry: newPods, createdByUpstream: newPods, deleted: 2})
	timeFor := func(app string, pods int) time.Duration { return createdAt[app][pods-1].Sub(outageStart) }
	expectNotSlower(t, "scaled", timeFor(wherryApp, extraPods), timeFor(upstreamApp, extraPods), factorSameAttempts)
	expectNotSlower(t, "complete", timeFor(wherryApp, newPods), timeFor(upstreamApp, newPods), factorSameAttempts)
	plane.waitForReplicaSetStatus(initialPods + extraPods)
}

// createWorkloads creates the ReplicaSet with no replicas, and the ReplicationController with the
// default of one.
func (p *controlPlane) createWorkloads() {
	template := podTemplate(wherryApp)
	_, err := p.clientset.AppsV1().ReplicaSets(namespace).Create(p.t.Context(), &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Name: wherryApp},
		Spec: appsv1.ReplicaSetSpec{
			Replicas: new(int32(0)),
			Selector: metav1.SetAsLabelSelector(template.Labels),
			Template: template,
		},
	}, metav1.CreateOptions{})
	must(p.t, err)

	_, err = p.clientset.CoreV1().ReplicationControllers(namespace).Create(p.t.Context(), &corev1.ReplicationController{
		ObjectMeta: metav1.ObjectMeta{Name: upstreamApp},
		Spec:       corev1.ReplicationControllerSpec{Template: new(podTemplate(upstreamApp))},
	}, metav1.CreateOptions{})
	must(p.t, err)
}

func (p *controlPlane) scaleReplicaSet(replicas int32) {
	_, err := p.clientset.AppsV1().ReplicaSets(namespace).
		Patch(p.t.Context(), wherryApp, types.MergePatchType, replicasPatch(replicas), metav1.PatchOptions{})
	must(p.t, err)
}

func (p *controlPlane) scaleReplicationController(replicas int32) {
	_, err := p.clientset.CoreV1().ReplicationControllers(namespace).
		Patch(p.t.Context(), upstreamApp, types.MergePatchType, replicasPatch(replicas), metav1.PatchOptions{})
	must(p.t, err)
}

func replicasPatch(n int32) []byte { return fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, n) }

func podTemplate(app string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "example.com/c:1"}}},
	}
}

func (p *controlPlane) waitForReplicaSetStatus(replicas int32) {
	p.t.Helper()
	eventually(p.t, func() error {
		set, err := p.clientset.AppsV1().ReplicaSets(namespace).Get(p.t.Context(), wherryApp, metav1.GetOptions{})
		if err == nil && set.Status.Replicas != replicas {
			return fmt.Errorf("status.replicas is %d, want %d", set.Status.Replicas, replicas)
		}
		return err
	})
}

// watchPods returns the pods, and their changes from then on.
func (p *controlPlane) watchPods() ([]corev1.Pod, watch.Interface) {
	pods := p.clientset.CoreV1().Pods(namespace)
	list, err := pods.List(p.t.Context(), metav1.ListOptions{})
	must(p.t, err)

	// The watch needs retries, because the server ends one that falls behind.
	watcher := &toolscache.ListWatch{WatchFuncWithContext: pods.Watch}
	events, err := watchtools.NewRetryWatcherWithContext(p.t.Context(), list.ResourceVersion, watcher)
	must(p.t, err)
	return list.Items, events
}

type podCounts struct{ createdByWherry, createdByUpstream, deleted int }

// expectPodEvents checks that the counts reach want and stay there. It stops the watch, and returns
// the times of creation by app.
func expectPodEvents(t *testing.T, events watch.Interface, want podCounts) map[string][]time.Time {
	t.Helper()
	defer events.Stop()
	var got podCounts
	createdAt := map[string][]time.Time{}
	deadline := time.After(waitLimit)
	for {
		select {
		case event := <-events.ResultChan():
			pod, ok := event.Object.(*corev1.Pod)
			if !ok {
				t.Fatalf("the watch of pods ended: %v", event.Object)
			}
			switch event.Type {
			case watch.Added:
				app := pod.Labels["app"]
				createdAt[app] = append(createdAt[app], time.Now())
				got.createdByWherry = len(createdAt[wherryApp])
				got.createdByUpstream = len(createdAt[upstreamApp])
			case watch.Deleted:
				got.deleted++
			}
			if got == want {
				deadline = time.After(2 * time.Second) // keep looking for surplus events
			}
		case <-deadline:
			if got != want {
				t.Fatalf("pods: got %+v, want %+v", got, want)
			}
			return createdAt
		}
	}
}

// startExample builds examples/replicaset and runs it against the address. stop fails the test if
// the program has failed, as it does after losing its lease.
func startExample(plane *controlPlane, address string) (stop func()) {
	t, dir := plane.t, plane.t.TempDir()
	program := filepath.Join(dir, "replicaset")
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", program,
		"github.com/wherry-dev/wherry/examples/replicaset")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v\n%s", err, out)
	}

	kubeconfig, err := plane.admin.KubeConfig()
	must(t, err)
	kubeconfig = bytes.ReplaceAll(kubeconfig, []byte(plane.APIServer.HostPort()), []byte(address))
	path := filepath.Join(dir, "kubeconfig")
	must(t, os.WriteFile(path, kubeconfig, 0o600))

	// Webhooks are off, because the controller that it is compared with has none.
	cmd := exec.CommandContext(t.Context(), program, "--kubeconfig", path, "--leader-elect", "--webhook-port=-1")
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	must(t, cmd.Start())

	return func() {
		killTimer := time.AfterFunc(waitLimit, func() { _ = cmd.Process.Kill() })
		defer killTimer.Stop()
		_ = cmd.Process.Signal(os.Interrupt) // if it has already exited, Wait reports that
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("the example ended with %v:\n%s", err, &output)
		}
	}
}

// startUpstreamController runs a replicator on controller-runtime. It uses ReplicationControllers,
// because the example reconciles every ReplicaSet.
func startUpstreamController(plane *controlPlane, address string) {
	mgr, err := upstream.NewManager(plane.configFor(address), upstream.Options{
		LeaderElection:          true,
		LeaderElectionID:        "upstream",
		LeaderElectionNamespace: namespace,
		Metrics:                 upstreammetrics.Options{BindAddress: "0"},
		Controller:              upstreamconfig.Controller{SkipNameValidation: new(true)},
	})
	must(plane.t, err)

	err = upstream.NewControllerManagedBy(mgr).
		For(&corev1.ReplicationController{}).
		Owns(&corev1.Pod{}).
		Complete(reconcile.AsReconciler(mgr.GetClient(), replicator{mgr.GetClient()}))
	must(plane.t, err)
	runInBackground(plane.t, mgr.Start)
}

// replicator creates the missing pods of a ReplicationController, named NAME-0, NAME-1 and so on.
type replicator struct{ upstreamclient.Client }

func (r replicator) Reconcile(ctx context.Context, owner *corev1.ReplicationController) (reconcile.Result, error) {
	ownerKind := corev1.SchemeGroupVersion.WithKind("ReplicationController")
	for i := range *owner.Spec.Replicas {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace:       namespace,
				Name:            fmt.Sprint(owner.Name, "-", i),
				Labels:          owner.Spec.Template.Labels,
				OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(owner, ownerKind)},
			},
			Spec: *owner.Spec.Template.Spec.DeepCopy(),
		}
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
