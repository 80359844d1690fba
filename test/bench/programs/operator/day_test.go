// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/applyconfigurations"
	clienttesting "k8s.io/client-go/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

var figuresFile = flag.String("figures", "", "write the figures of TestDay to this JSON `FILE`")

// Events that need no write cost hardly any requests, even in an operator that has run for hours.
// The benchmark runs this test on both libraries, and reports its counts.
func TestDay(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	synctest.Test(t, func(t *testing.T) {
		server := newDayServer()
		m := startOperator(t, server)

		// Let the operator create the children. Watches are renewed at whole seconds, so avoid those.
		time.Sleep(10*time.Second + time.Second/2)
		m.reconciles.Store(0)
		server.Forget()
		for elapsed := time.Duration(0); elapsed < 24*time.Hour; elapsed += time.Minute {
			server.sendBookmarks()
			if elapsed%workload.DayInterval == 0 {
				server.reportStatuses(t)
			}
			time.Sleep(time.Minute)
		}

		// Both libraries renew each watch after a random 5 to 10 minutes, which would only add noise.
		requests, reconciles := len(server.Requests())-server.Count(servertest.Watch), int(m.reconciles.Load())
		if reconciles < workload.DayEvents || requests > workload.DayEvents/10 {
			t.Fatalf("%d events have caused %d reconciles and %d requests, want a reconcile for each and at most a request for ten",
				workload.DayEvents, reconciles, requests)
		}
		if *figuresFile != "" {
			text, err := json.Marshal(probe.Figures{probe.Requests: float64(requests), probe.Reconciles: float64(reconciles)})
			must(t, err)
			must(t, os.WriteFile(*figuresFile, text, 0o600))
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startOperator runs this build of the operator until the test ends.
func startOperator(t *testing.T, server dayServer) *meter {
	options := ctrl.Options{Scheme: server.scheme}
	options.Client.Cache = &client.CacheOptions{DisableFor: uncached}
	options.Metrics.BindAddress = "0"
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(server.Config(), options)
	must(t, err)
	r := &reconciler{Client: mgr.GetClient(), style: comparesFirst}
	m := newMeter(r)
	must(t, setUp(mgr, r, m))

	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		must(t, <-stopped)
	})
	return m
}

// A dayServer is an API server in memory, because a real one cannot run in virtual time.
type dayServer struct {
	*servertest.Server
	scheme *runtime.Scheme
}

// newDayServer returns a server with the Apps of the day, and with their Secrets and pods.
func newDayServer() dayServer {
	s := dayServer{scheme: workload.Scheme(), Server: servertest.New(
		servertest.Resource{Name: "apps", Kind: workload.GroupVersion.WithKind("App")},
		servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")},
		servertest.Resource{Name: "services", Kind: corev1.SchemeGroupVersion.WithKind("Service")},
	)}
	s.Intercept(s.serveApply)

	for i := range workload.DayApps {
		s.Put(workload.NewApp(i))
		s.Put(workload.NewSecrets(i)[0])
		for _, pod := range workload.NewPods(i) {
			s.Put(pod)
		}
	}
	return s
}

// sendBookmarks does what kube-apiserver does once a minute.
func (s dayServer) sendBookmarks() {
	for _, resource := range []string{"apps", "configmaps", "deployments", "pods", "secrets", "services"} {
		s.Bookmark(resource)
	}
}

// reportStatuses changes the status of each App's Deployment.
func (s dayServer) reportStatuses(t *testing.T) {
	for i := range workload.DayApps {
		app := workload.NewApp(i)
		deployment := &appsv1.Deployment{Namespace: app.Namespace, Name: app.Name}
		if !s.Load(deployment) {
			t.Fatalf("the operator has not created the Deployment of %s", app.Name)
		}
		deployment.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentProgressing, LastUpdateTime: metav1.Now()}}
		s.Put(deployment)
	}
}

// serveApply is a servertest.Hook that applies with Kubernetes' field manager. The plain server
// records no managedFields, without which a client cannot tell that an apply changes nothing.
func (s dayServer) serveApply(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
	if r.Header.Get("Content-Type") != string(types.ApplyYAMLPatchType) || r.SubResource != "" {
		return serve()
	}
	patch := &unstructured.Unstructured{}
	if err := patch.UnmarshalJSON(r.Body); err != nil {
		return nil, err
	}
	resource := patch.GroupVersionKind().GroupVersion().WithResource(r.Resource)

	tracker := clienttesting.NewFieldManagedObjectTracker(s.scheme, nil, applyconfigurations.NewTypeConverter(s.scheme))
	stored := s.Object(r.Resource, r.Namespace, r.Name)
	if stored != nil {
		typed, err := s.scheme.ConvertToVersion(stored.DeepCopy(), resource.GroupVersion())
		if err != nil {
			return nil, err
		}
		if err := tracker.Add(typed); err != nil {
			return nil, err
		}
	}

	options := metav1.PatchOptions{FieldManager: r.Query.Get("fieldManager"), Force: new(true)}
	if err := tracker.Apply(resource, patch, r.Namespace, options); err != nil {
		return nil, err
	}
	typed, err := tracker.Get(resource, r.Namespace, r.Name)
	if err != nil {
		return nil, err
	}
	if deployment, ok := typed.(*appsv1.Deployment); ok {
		setDefaults(&deployment.Spec.Template.Spec)
	}

	// Like a real server, store nothing and send no event if the apply has changed nothing.
	applied := &unstructured.Unstructured{}
	if err := s.scheme.Convert(typed, applied, nil); err != nil {
		return nil, err
	}
	if !equality.Semantic.DeepEqual(applied, stored) {
		stored = s.Put(applied)
	}
	return servertest.Reply(http.StatusOK, stored), nil
}

// setDefaults sets those defaults of a real server that the client relies on when it compares an
// apply with the stored object.
func setDefaults(pod *corev1.PodSpec) {
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for i, port := range container.Ports {
			container.Ports[i].Protocol = cmp.Or(port.Protocol, corev1.ProtocolTCP)
		}
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.FieldRef != nil {
				from.FieldRef.APIVersion = "v1"
			}
		}
	}
}
