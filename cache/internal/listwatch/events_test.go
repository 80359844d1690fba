// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"fmt"
	"io"
	goruntime "runtime"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The reflector would log the end of the watch as a failure if it saw that before the end of its context.
func TestStoppingReflectorSeesNoEndOfItsWatch(t *testing.T) {
	for _, stopping := range []bool{true, false} {
		t.Run(fmt.Sprintf("stopping=%t", stopping), func(t *testing.T) {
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

				expect.Equal(t, "the watch is open", open, stopping)
			})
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

		expect.Equal(r.t, "type of the event", r.pass(w, watch.Added, endOfList).Type, watch.Added)
		expect.Equal(r.t, "type of the event", r.pass(w, watch.Bookmark, bookmark).Type, watch.Bookmark)
		expect.Equal(r.t, "Status.Lists", r.Status().Lists, 0)
		expect.Equal(r.t, "type of the event", r.pass(w, watch.Bookmark, endOfList).Type, watch.Bookmark)
		expect.Equal(r.t, "Status", r.Status(), Status{Lists: 1, Watching: true, Packed: true})
	})
}

func TestStreamedListFailsTenSecondsAfterItsLastObject(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		w := r.open(streamed)

		for _, change := range []watch.EventType{watch.Added, watch.Modified, watch.Added} {
			advance(4 * time.Second)
			expect.Equal(r.t, "type of the event", r.pass(w, change, object("a", "8", isConfigMap)).Type, change)
		}

		advance(2*time.Second - 1)
		expect.Equal(r.t, "type of the event", next(w).Type, silent)

		advance(1)
		expect.Equal(r.t, "event", next(w), errorEvent(errEndOfList))
		expect.Equal(r.t, "type of the event", next(w).Type, closed)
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

		for n := range 4 {
			expect.Equal(r.t, fmt.Sprintf("event after cut %d", n+1), cut(), closed)
		}
		expect.Equal(r.t, "event after the fifth cut", cut(), watch.Error)
	})
}

func TestErrorEventEndsTheWatch(t *testing.T) {
	for name, s := range map[string]setup{
		"built-in": {},
		"custom":   {example: &widget{}, gvk: widgetKind},
	} {
		// An expired watch is no failure, so the status has no error.
		for code, recorded := range map[int]int{500: 500, 410: 0} {
			t.Run(fmt.Sprintf("%s,status %d", name, code), func(t *testing.T) {
				s.run(t, func(r *rig) {
					w := r.open(resumed)

					expect.Equal(r.t, "code of the event", codeOf(apierrors.FromObject(r.pass(w, watch.Error, failure(code).body).Object)), code)
					expect.Equal(r.t, "type of the event", next(w).Type, closed)

					advance(time.Minute)
					expect.Equal(r.t, "code of Status.Err", codeOf(r.Status().Err), recorded)
					expect.Equal(r.t, "the failure is logged", r.logged("Failed to sync") > 0, recorded != 0)
				})
			})
		}
	}
}

func TestStoppedWatchClosesItsConnection(t *testing.T) {
	for name, opts := range map[string]metav1.ListOptions{
		"resumed":  resumed,
		"streamed": streamed,
	} {
		for unread := range 2 {
			t.Run(fmt.Sprintf("%s,%d unread", name, unread), func(t *testing.T) {
				setup{}.run(t, func(r *rig) {
					w := r.open(opts)

					for range unread {
						expect.Equal(r.t, "error of emit", r.emit(watch.Bookmark, bookmark), nil)
						synctest.Wait()
					}

					w.Stop()
					expect.Equal(r.t, "type of the event", next(w).Type, closed)
					expect.Equal(r.t, "emit", r.emit(watch.Bookmark, bookmark), io.ErrClosedPipe)
				})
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
			expect.Equal(r.t, "error after one short watch", lasting(0), nil)
			expect.Equal(r.t, "error after a second short watch", lasting(time.Second-1), errWatchEnds)
			expect.Equal(r.t, "error after a watch of a second", lasting(time.Second), nil)
		}
	})
}

func TestBookmarkIsNotTransformed(t *testing.T) {
	setup{scope: Scope{Transform: failing}}.run(t, func(r *rig) {
		event := r.pass(r.open(resumed), watch.Bookmark, bookmark)

		expect.Equal(r.t, "type of the bookmark", fmt.Sprintf("%T", event.Object), fmt.Sprintf("%T", &corev1.ConfigMap{}))
	})
}

func TestOldAndNewObjectStayDecodedForHandlers(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		r.fill("7", object("a", "7"))
		r.Store().Events().AddHandlers(1)
		event := r.pass(r.open(resumed), watch.Modified, object("a", "8", isConfigMap))
		oldObject, newObject := r.Store().DecodedOrNil(r.Store().Get("ns/a")), r.Store().DecodedOrNil(event.Object)

		goruntime.GC()

		expect.Equal(r.t, "the old object is still decoded", r.Store().DecodedOrNil(r.Store().Get("ns/a")) == oldObject, true)
		expect.Equal(r.t, "the new object is still decoded", r.Store().DecodedOrNil(event.Object) == newObject, true)
	})
}
