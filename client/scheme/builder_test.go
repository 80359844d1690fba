// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scheme_test

import (
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/scheme"
)

var gv = schema.GroupVersion{Group: "example.com", Version: "v1"}

func TestBuilder(t *testing.T) {
	pods := (&scheme.Builder{GroupVersion: gv}).Register(&corev1.Pod{}, &corev1.PodList{})
	all := (&scheme.Builder{GroupVersion: gv}).Register(&corev1.Service{}).RegisterAll(pods)

	s, err := all.Build()
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"Pod", "PodList", "Service", "ListOptions", "WatchEvent"} {
		if !s.Recognizes(gv.WithKind(kind)) {
			t.Errorf("%s is not registered", kind)
		}
	}
	if !s.IsVersionRegistered(gv) {
		t.Error("the version is not registered")
	}

	other := runtime.NewScheme()
	if err := pods.AddToScheme(other); err != nil {
		t.Fatal(err)
	}
	if other.Recognizes(gv.WithKind("Service")) {
		t.Error("RegisterAll changed its argument")
	}
}

func TestRegisterAllIsASnapshot(t *testing.T) {
	a := (&scheme.Builder{GroupVersion: gv}).Register(&corev1.Pod{})
	b := (&scheme.Builder{GroupVersion: gv}).RegisterAll(a)
	a.Register(&corev1.Service{})
	s, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	if s.Recognizes(gv.WithKind("Service")) {
		t.Error("RegisterAll included a type that was registered later")
	}
}

func TestBuildReturnsTheErrorOfARegistration(t *testing.T) {
	want := errors.New("injected")
	b := &scheme.Builder{SchemeBuilder: runtime.SchemeBuilder{func(*runtime.Scheme) error { return want }}}
	_, err := b.Build()
	if !errors.Is(err, want) {
		t.Errorf("got %v", err)
	}
}

// Gadget is a custom kind.
type Gadget struct {
	metav1.TypeMeta
	metav1.ObjectMeta
}

// DeepCopyObject is usually generated.
func (g *Gadget) DeepCopyObject() runtime.Object {
	c := *g
	g.ObjectMeta.DeepCopyInto(&c.ObjectMeta)
	return &c
}

func ExampleBuilder() {
	b := &scheme.Builder{GroupVersion: schema.GroupVersion{Group: "example.com", Version: "v1"}}
	s, err := b.Register(&Gadget{}).Build()
	if err != nil {
		fmt.Println(err)
		return
	}
	kinds, _, _ := s.ObjectKinds(&Gadget{})
	fmt.Println(kinds[0])
	// Output: example.com/v1, Kind=Gadget
}

// Each file of an API package registers its types with the package's builder.
func ExampleBuilder_Register() {
	b := &scheme.Builder{GroupVersion: schema.GroupVersion{Group: "example.com", Version: "v1"}}
	s, err := b.Register(&Gadget{}).Register(&corev1.Pod{}, &corev1.PodList{}).Build()
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, kind := range []string{"Gadget", "PodList", "Service"} {
		fmt.Println(kind, s.Recognizes(b.GroupVersion.WithKind(kind)))
	}
	// Output:
	// Gadget true
	// PodList true
	// Service false
}

// RegisterAll combines several group versions in one scheme.
func ExampleBuilder_RegisterAll() {
	v1 := &scheme.Builder{GroupVersion: schema.GroupVersion{Group: "example.com", Version: "v1"}}
	v1.Register(&Gadget{})
	all := &scheme.Builder{GroupVersion: schema.GroupVersion{Group: "other.example.com", Version: "v2"}}
	s, err := all.Register(&corev1.Pod{}).RegisterAll(v1).Build()
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(s.Recognizes(v1.GroupVersion.WithKind("Gadget")), s.Recognizes(all.GroupVersion.WithKind("Gadget")))
	// Output: true false
}
