// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cluster_test runs workloads, and the examples of the guides, in the simulated cluster of
// the embedded API server. The tests share one cluster with the node "node-1", so those that change
// nodes or restore a snapshot are not parallel.
package cluster_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// simulateAnnotation tells a simulated pod or node how to behave. See docs/simulated-cluster.md.
const simulateAnnotation = "wherry.dev/simulate"

// The shared cluster, and two clients for it that have all permissions and no cache.
var (
	env  *envtest.Environment
	c    client.Client
	kube *kubernetes.Clientset
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(run(m))
}

func run(m *testing.M) int {
	env = &envtest.Environment{Cluster: true}
	return harness.Run(m, env, func(config *rest.Config) (err error) {
		if c, err = client.New(config, client.Options{}); err != nil {
			return err
		}
		kube, err = kubernetes.NewForConfig(config)
		return err
	})
}

var eventually = harness.Eventually

// createNamespace creates a namespace that is deleted when the test ends, and returns its name.
func createNamespace(t *testing.T) string {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	create(t, ns)
	t.Cleanup(func() {
		if err := c.Delete(context.Background(), ns); err != nil {
			t.Error(err)
		}
	})
	return ns.Name
}

func create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, obj := range objects {
		harness.Must(t, c.Create(t.Context(), obj))
	}
}

// reload updates obj with its state on the server.
func reload(t *testing.T, obj client.Object) error {
	return c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
}

// patch sends what change does to obj as a merge patch, which cannot conflict with the cluster's
// own writes. It also works in t.Cleanup.
func patch(t *testing.T, obj client.Object, change func()) {
	t.Helper()
	before := obj.DeepCopyObject().(client.Object)
	change()
	harness.Must(t, c.Patch(context.WithoutCancel(t.Context()), obj, client.MergeFrom(before)))
}

// awaitObject reloads obj until ok returns true. After a timeout, it prints the object.
func awaitObject(t *testing.T, obj client.Object, what string, ok func() bool) {
	t.Helper()
	eventually(t, obj.GetName()+": "+what, func() error {
		if err := reload(t, obj); err != nil {
			return err
		}
		if !ok() {
			return fmt.Errorf("got %v", obj)
		}
		return nil
	})
}

// awaitGone waits until obj no longer exists.
func awaitGone(t *testing.T, obj client.Object) {
	t.Helper()
	eventually(t, obj.GetName()+" is gone", func() error {
		if err := reload(t, obj); !apierrors.IsNotFound(err) {
			return fmt.Errorf("got error %v and finalizers %v, want NotFound", err, obj.GetFinalizers())
		}
		return nil
	})
}

// checkContainsAll returns an error unless got contains all parts.
func checkContainsAll(got string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(got, part) {
			return fmt.Errorf("got %q, want it to contain %q", got, part)
		}
	}
	return nil
}

// checkErrorContains returns an error unless err has a message that contains want.
func checkErrorContains(err error, want string) error {
	if err == nil {
		return fmt.Errorf("got no error, want one that contains %q", want)
	}
	return checkContainsAll(err.Error(), want)
}

func objectMeta(ns, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: ns, Name: name}
}

func objectFromYAML(t *testing.T, manifest string) *unstructured.Unstructured {
	t.Helper()
	obj := &unstructured.Unstructured{}
	harness.Must(t, yaml.Unmarshal([]byte(manifest), obj))
	return obj
}

// newPVC returns the PVC "data", which asks for 1Gi.
func newPVC(ns string) *corev1.PersistentVolumeClaim {
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(ns, "data")}
	pvc.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	pvc.Spec.Resources.Requests = corev1.ResourceList{"storage": resource.MustParse("1Gi")}
	return pvc
}

// podTemplate returns a template with one container, the label "app" and these annotations.
func podTemplate(app string, annotations map[string]string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}, Annotations: annotations},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/" + app}}},
	}
}

func appSelector(app string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
}

func newDeployment(ns, name string, replicas int32) *appsv1.Deployment {
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name},
		Spec: appsv1.DeploymentSpec{
			Replicas: &replicas,
			Selector: appSelector(name),
			Template: podTemplate(name, nil),
		},
	}
}

// awaitAvailable waits until a Deployment has all its pods, and no old ones.
func awaitAvailable(t *testing.T, d *appsv1.Deployment) {
	t.Helper()
	awaitObject(t, d, "it is available", func() bool {
		want := *d.Spec.Replicas
		return d.Status.ObservedGeneration == d.Generation &&
			d.Status.AvailableReplicas == want &&
			d.Status.UpdatedReplicas == want &&
			d.Status.Replicas == want
	})
}

// activePods returns the pods with this label "app" that are not being deleted.
func activePods(t *testing.T, ns, app string) (alive []corev1.Pod) {
	t.Helper()
	var list corev1.PodList
	harness.Must(t, c.List(t.Context(), &list, client.InNamespace(ns), client.MatchingLabels{"app": app}))
	for _, p := range list.Items {
		if p.DeletionTimestamp == nil {
			alive = append(alive, p)
		}
	}
	return alive
}

// conditionOf returns a condition of a pod, or the zero value if the pod lacks it.
func conditionOf(p *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, c := range p.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return corev1.PodCondition{}
}
