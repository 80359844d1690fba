// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// This file has the fake cluster and the helpers that the tests of this package share. Those tests
// cover states and failures that are hard to produce on a real API server. The ordinary cases are
// in test/integration/patterns.

var (
	errInjected = errors.New("injected")
	noon        = time.Date(2030, 1, 10, 12, 0, 0, 0, time.UTC)
	atNoon      = clocktesting.NewFakePassiveClock(noon)

	// request names the object that most tests reconcile.
	request = ctrl.Request{Namespace: "a", Name: "web"}
)

type objects = []client.Object

// world is a fake cluster that can fail a call, and records creations and deletions. A call is
// named by its verb and kind, such as "list PodList".
type world struct {
	client.WithWatch
	failing string            // the call that returns errInjected, or "" for none
	before  func(call string) // runs before each Get, List, Create and Delete
	writes  []string          // attempted creations and deletions, such as "delete web-1"
}

// newWorld returns a cluster with copies of the objects, so several tests can share them.
func newWorld(t *testing.T, all ...client.Object) *world {
	scheme := runtime.NewScheme()
	groups := runtime.NewSchemeBuilder(
		api.AddToScheme,
		corev1.AddToScheme,
		appsv1.AddToScheme,
		batchv1.AddToScheme,
		discoveryv1.AddToScheme,
	)
	must(t, groups.AddToScheme(scheme))

	hostIndex := func(route client.Object) []string {
		return []string{route.(*api.Route).Spec.Host}
	}
	b := fake.NewClientBuilder().
		WithScheme(scheme).
		WithServerBehaviour(fake.Identity).
		WithReturnManagedFields().
		WithStatusSubresource(
			&api.Backup{}, &api.Restart{}, &api.Route{},
			&api.Token{}, &api.Trace{}, &api.RemoteApp{},
		).
		WithIndex(&api.Route{}, "host", hostIndex)
	for _, obj := range all {
		b.WithRuntimeObjects(obj.DeepCopyObject())
	}

	return &world{WithWatch: b.Build(), before: func(string) {}}
}

// call runs the hook w.before, and then send, unless this is the call that must fail.
func (w *world) call(verb string, obj runtime.Object, send func() error) error {
	call := verb + " " + reflect.TypeOf(obj).Elem().Name()
	w.before(call)
	if call == w.failing {
		return errInjected
	}
	return send()
}

func (w *world) Get(
	ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption,
) error {
	return w.call("get", obj, func() error { return w.WithWatch.Get(ctx, key, obj, opts...) })
}

func (w *world) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return w.call("list", list, func() error { return w.WithWatch.List(ctx, list, opts...) })
}

func (w *world) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	w.writes = append(w.writes, "create "+obj.GetName())
	return w.call("create", obj, func() error { return w.WithWatch.Create(ctx, obj, opts...) })
}

func (w *world) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	w.writes = append(w.writes, "delete "+obj.GetName())
	return w.call("delete", obj, func() error { return w.WithWatch.Delete(ctx, obj, opts...) })
}

// replaceBefore deletes an object and creates it again just before a call, as another client might.
// The new object has the same name, but another UID.
func (w *world) replaceBefore(t *testing.T, call string, obj client.Object) {
	w.before = func(next string) {
		if next == call {
			obj.SetUID("")
			must(t, w.WithWatch.Delete(t.Context(), obj))
			must(t, w.WithWatch.Create(t.Context(), obj))
		}
	}
}

// named returns the metadata of a month-old object in the namespace "a". Its UID is its name.
func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace:         "a",
		Name:              name,
		UID:               types.UID(name),
		CreationTimestamp: metav1.NewTime(noon.AddDate(0, -1, 0)),
	}
}

// labelled replaces the labels of obj with one label.
func labelled[T client.Object](obj T, key, value string) T {
	obj.SetLabels(map[string]string{key: value})
	return obj
}

// ownedBy makes the object named owner the controller of obj.
func ownedBy[T client.Object](obj T, owner string) T {
	obj.SetOwnerReferences([]metav1.OwnerReference{
		{Name: owner, UID: types.UID(owner), Controller: new(true)},
	})
	return obj
}

// elsewhere moves obj to the namespace "b".
func elsewhere[T client.Object](obj T) T {
	obj.SetNamespace("b")
	return obj
}

// beingDeleted marks obj as deleted. It adds a finalizer, without which the object would be gone.
func beingDeleted[T client.Object](obj T) T {
	obj.SetDeletionTimestamp(new(metav1.NewTime(noon)))
	obj.SetFinalizers([]string{"patterns.example.com/spoke"})
	return obj
}

// reasonIn returns the reason of the condition Ready, or "" if there is no such condition.
func reasonIn(conditions []metav1.Condition) string {
	return cmp.Or(meta.FindStatusCondition(conditions, "Ready"), &metav1.Condition{}).Reason
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
