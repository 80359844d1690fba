// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizer

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"github.com/wherry-dev/wherry/client"
)

type finalize func(context.Context, client.Object) (Result, error)

func (f finalize) Finalize(ctx context.Context, obj client.Object) (Result, error) {
	return f(ctx, obj)
}

// TestFinalize checks that finalizers are added to existing objects, and run in
// the order of registration when the object is being deleted.
// (controller-runtime runs them in random order.)
func TestFinalize(t *testing.T) {
	boom := errors.New("boom")
	var ran []string
	all := NewFinalizers()
	register := func(key string, r Result, err error) {
		t.Helper()
		if err := all.Register(key, finalize(func(context.Context, client.Object) (Result, error) {
			ran = append(ran, key)
			return r, err
		})); err != nil {
			t.Fatal(err)
		}
	}
	order := []string{"c", "a", "b", "z", "y"}
	for _, key := range order {
		register(key, Result{StatusUpdated: key == "a"}, map[bool]error{true: boom}[key == "b"])
	}
	if all.Register("a", finalize(nil)) == nil || all.Register("a", finalize(func(context.Context, client.Object) (Result, error) { return Result{}, nil })) == nil {
		t.Error("a second finalizer is registered")
	}

	p := &corev1.Pod{}
	r, err := all.Finalize(t.Context(), p)
	if err != nil || r != (Result{Updated: true}) || !slices.Equal(p.Finalizers, order) || len(ran) != 0 {
		t.Errorf("alive: %+v, %v, %v, ran %v", r, err, p.Finalizers, ran)
	}
	if r, err := all.Finalize(t.Context(), p); err != nil || r != (Result{}) {
		t.Errorf("alive, again: %+v, %v", r, err)
	}

	p.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	p.Finalizers = append([]string{"foreign"}, p.Finalizers[1:]...) // c is done already
	r, err = all.Finalize(t.Context(), p)
	if !errors.Is(err, boom) || r != (Result{Updated: true, StatusUpdated: true}) {
		t.Errorf("dying: %+v, %v", r, err)
	}
	if want := []string{"a", "b", "z", "y"}; !slices.Equal(ran, want) {
		t.Errorf("dying: ran %v, want %v", ran, want)
	}
	if want := []string{"foreign", "b"}; !slices.Equal(p.Finalizers, want) {
		t.Errorf("dying: left %v, want %v", p.Finalizers, want)
	}
}

func TestFinalizeUnusual(t *testing.T) {
	all := NewFinalizers()
	removes := finalize(func(_ context.Context, obj client.Object) (Result, error) {
		obj.SetFinalizers([]string{"nil"})
		return Result{}, nil
	})
	if err := errors.Join(all.Register("own", removes), all.Register("nil", nil)); err != nil {
		t.Fatal(err)
	}
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now()), Finalizers: []string{"own", "nil"}}}
	if r, err := all.Finalize(t.Context(), p); err == nil || !r.Updated || !slices.Equal(p.Finalizers, []string{"nil"}) {
		t.Errorf("got %+v, %v and %v, want an update, and an error for the nil finalizer, whose key stays", r, err, p.Finalizers)
	}
}

func TestAnyAddedKeyIsAnUpdate(t *testing.T) {
	all := NewFinalizers()
	err := errors.Join(all.Register("new", nil), all.Register("old", nil))
	if err != nil {
		t.Fatal(err)
	}
	got, err := all.Finalize(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Finalizers: []string{"old"}}})
	if err != nil || got != (Result{Updated: true}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestFailedFinalizersReportTheirChangesAndErrors(t *testing.T) {
	for _, want := range []Result{{}, {Updated: true}, {StatusUpdated: true}} {
		all, failure := NewFinalizers(), &time.ParseError{}
		first := finalize(func(context.Context, client.Object) (Result, error) { return want, context.Canceled })
		second := finalize(func(context.Context, client.Object) (Result, error) { return Result{}, failure })
		err := errors.Join(all.Register("nil", nil), all.Register("a", first), all.Register("b", second))
		if err != nil {
			t.Fatal(err)
		}
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now()), Finalizers: []string{"nil", "a", "b"}}}
		got, err := all.Finalize(t.Context(), p)
		found, _ := errors.AsType[*time.ParseError](err)
		if got != want || found != failure || len(err.(utilerrors.Aggregate).Errors()) != 3 || len(p.Finalizers) != 3 {
			t.Errorf("got %+v, %v and %q; want %+v, three errors and all keys", got, err, p.Finalizers, want)
		}
	}
}
