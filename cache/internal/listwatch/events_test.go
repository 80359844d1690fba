// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"io"
	"reflect"
	goruntime "runtime"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
)

// The reflector would log the end of the watch as a failure if it saw that before the end of its context.
func TestStoppingReflectorSeesNoEndOfItsWatch(t *testing.T) {
	for _, stopping := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if stopping {
				cancel()
			}
			w := new(Source).forward(ctx, watch.NewEmptyWatch(), true, nil)
			defer w.Stop()
			synctest.Wait()
			open := true
			select {
			case _, open = <-w.ResultChan():
			default:
			}
			if open != stopping {
				t.Errorf("stopping is %t, and open is %t", stopping, open)
			}
		})
	}
}

const (
	bookmark  = `{"metadata":{"resourceVersion":"9"}` + isConfigMap + `}`
	endOfList = `{"metadata":{"resourceVersion":"9","annotations":{"k8s.io/initial-events-end":"true"}}` + isConfigMap + `}`
)

func TestOnlyTheMarkedBookmarkEndsAStreamedList(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		w := r.open(streamed)
		equal(r, r.pass(w, watch.Added, endOfList).Type, watch.Added)
		equal(r, r.pass(w, watch.Bookmark, bookmark).Type, watch.Bookmark)
		equal(r, r.Status().Lists, 0)
		equal(r, r.pass(w, watch.Bookmark, endOfList).Type, watch.Bookmark)
		equal(r, r.Status(), Status{Lists: 1, Watching: true, Packed: true})
	})
}

func TestStreamedListFailsTenSecondsAfterItsLastObject(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		w := r.open(streamed)
		for _, change := range []watch.EventType{watch.Added, watch.Modified, watch.Added} {
			advance(4 * time.Second)
			equal(r, r.pass(w, change, object("a", "8", isConfigMap)).Type, change)
		}
		advance(2*time.Second - 1)
		equal(r, next(w).Type, silent)
		advance(1)
		equal(r, next(w), errorEvent(errEndOfList))
		equal(r, next(w).Type, closed)
	})
}

func TestFifthCutListInARowFails(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		cut := func() watch.EventType {
			w := r.open(streamed)
			r.endWatch()
			return next(w).Type
		}
		cut()
		r.pass(r.open(streamed), watch.Bookmark, endOfList)
		equal(r, []watch.EventType{cut(), cut(), cut(), cut(), cut()}, []watch.EventType{closed, closed, closed, closed, watch.Error})
	})
}

func TestErrorEventEndsTheWatch(t *testing.T) {
	for _, s := range []setup{{}, {example: &widget{}, gvk: widgetKind}} {
		for code, recorded := range map[int]int{500: 500, 410: 0} {
			s.run(t, func(r *rig) {
				w := r.open(resumed)
				equal(r, codeOf(apierrors.FromObject(r.pass(w, watch.Error, failure(code).body).Object)), code)
				equal(r, next(w).Type, closed)
				advance(time.Minute)
				equal(r, codeOf(r.Status().Err), recorded)
				equal(r, r.logged("cannot be filled") > 0, recorded != 0)
			})
		}
	}
}

func TestStoppedWatchClosesItsConnection(t *testing.T) {
	for _, opts := range []metav1.ListOptions{resumed, streamed} {
		for unread := range 2 {
			setup{}.run(t, func(r *rig) {
				w := r.open(opts)
				for range unread {
					equal(r, r.emit(watch.Bookmark, bookmark), nil)
					synctest.Wait()
				}
				w.Stop()
				equal(r, next(w).Type, closed)
				equal(r, r.emit(watch.Bookmark, bookmark), io.ErrClosedPipe)
			})
		}
	}
}

func TestSecondEmptyShortWatchInARowIsAFailure(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		lasting := func(d time.Duration) error {
			r.open(resumed)
			advance(d)
			r.endWatch()
			return r.Status().Err
		}
		for range 2 {
			equal(r, []error{lasting(0), lasting(time.Second - 1), lasting(time.Second)}, []error{nil, errWatchEnds, nil})
		}
	})
}

func TestBookmarkIsNotTransformed(t *testing.T) {
	setup{scope: Scope{Transform: failing}}.run(t, func(r *rig) {
		equal(r, reflect.TypeOf(r.pass(r.open(resumed), watch.Bookmark, bookmark).Object), reflect.TypeFor[*corev1.ConfigMap]())
	})
}

func TestOldAndNewObjectStayDecodedForHandlers(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		r.fill("7", object("a", "7"))
		r.Store().Events().AddHandlers(1)
		event := r.pass(r.open(resumed), watch.Modified, object("a", "8", isConfigMap))
		decode := func() [2]any {
			return [2]any{r.Store().DecodedOrNil(r.Store().Get("ns/a")), r.Store().DecodedOrNil(event.Object)}
		}
		first := decode()
		goruntime.GC()
		equal(r, decode() == first, true)
	})
}
