// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
)

// GroupVersion is the API group and version of App.
var GroupVersion = schema.GroupVersion{Group: "bench.example.com", Version: "v1"}

// Instance is the label that names the App an object belongs to.
const Instance = "app.kubernetes.io/instance"

// Template is the label that names the template an App was generated from.
const Template = "app.kubernetes.io/name"

// Scheme returns a scheme with all kinds of the workload.
func Scheme() *runtime.Scheme {
	s := runtime.NewScheme()
	utilruntime.Must(corev1.AddToScheme(s))
	utilruntime.Must(appsv1.AddToScheme(s))
	s.AddKnownTypes(GroupVersion, &App{}, &AppList{})
	metav1.AddToGroupVersion(s, GroupVersion)
	return s
}

// An App owns a Deployment, a Service and a ConfigMap, and uses a Secret, all named after it.
type App struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              AppSpec   `json:"spec"`
	Status            AppStatus `json:"status,omitzero"`
}

// UnstructuredApp returns an empty App as an unstructured object.
func UnstructuredApp() *unstructured.Unstructured {
	app := &unstructured.Unstructured{}
	app.SetGroupVersionKind(GroupVersion.WithKind("App"))
	return app
}

// AppSpec is the desired state of an App.
type AppSpec struct {
	Replicas int32             `json:"replicas"`
	Config   map[string]string `json:"config"`
	Pod      corev1.PodSpec    `json:"pod"`
}

// AppStatus is the observed state of an App.
type AppStatus struct {
	ObservedGeneration int64              `json:"observedGeneration"`
	ReadyPods          int32              `json:"readyPods"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
}

// AppList is a list of Apps.
type AppList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []App `json:"items"`
}

// DeepCopyInto copies a into out, like generated code.
func (a *App) DeepCopyInto(out *App) {
	*out = *a
	a.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	a.Spec.Pod.DeepCopyInto(&out.Spec.Pod)
	out.Spec.Config = maps.Clone(a.Spec.Config)
	out.Status.Conditions = slices.Clone(a.Status.Conditions)
}

// DeepCopy returns a copy.
func (a *App) DeepCopy() *App {
	out := &App{}
	a.DeepCopyInto(out)
	return out
}

// DeepCopyObject returns a copy.
func (a *App) DeepCopyObject() runtime.Object { return a.DeepCopy() }

// DeepCopyObject returns a copy.
func (l *AppList) DeepCopyObject() runtime.Object {
	out := &AppList{TypeMeta: l.TypeMeta, ListMeta: *l.DeepCopy(), Items: make([]App, len(l.Items))}
	for i := range l.Items {
		l.Items[i].DeepCopyInto(&out.Items[i])
	}
	return out
}

// Selector returns the labels that select the pods of a.
func (a *App) Selector() map[string]string { return map[string]string{Instance: a.Name} }

// Ready reports whether a pod is ready.
func Ready(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
