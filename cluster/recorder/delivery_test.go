// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Repeats of an event form a series. The first occurrence is sent with POST, and the second with
// PATCH. Later ones are only counted. The count is sent every 30 minutes, at shutdown, and when the
// series ends. A check every 6 minutes ends each series that has been idle for longer than that, so
// a series from minute 0 ends at minute 12.

var (
	errForbidden     = servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "")
	errNotFound      = servertest.Failure(http.StatusNotFound, metav1.StatusReasonNotFound, "")
	errAlreadyExists = servertest.Failure(http.StatusConflict, metav1.StatusReasonAlreadyExists, "")
)

// A fixture has running Recorders, their server and their log.
type fixture struct {
	*Recorders
	t        *testing.T
	server   *servertest.Server
	start    time.Time
	shutDown func() // returns when the remaining events are sent

	logMu  sync.Mutex
	logged string
}

// withFixture runs test in virtual time.
func withFixture(t *testing.T, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, server: servertest.New(), start: time.Now()}
		logger := funcr.New(func(_, line string) {
			f.logMu.Lock()
			defer f.logMu.Unlock()
			f.logged += line + "\n"
		}, funcr.Options{Verbosity: 1})
		var err error
		f.Recorders, err = New(f.server.Config(), Options{Log: logger})
		noError(t, err)

		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { f.Run(ctx) })
		f.shutDown = func() {
			cancel()
			running.Wait()
		}
		defer f.shutDown()

		test(f)
	})
}

// failNextRequests makes the next requests fail with one error each. A nil error lets one succeed.
func (f *fixture) failNextRequests(errs ...error) {
	earlier := len(f.server.Requests())
	f.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		i := slices.Index(f.server.Requests(), req) - earlier
		if i < len(errs) && errs[i] != nil {
			return nil, errs[i]
		}
		return serve()
	})
}

// recordEvents records the same event about a Pod n times.
func (f *fixture) recordEvents(podName string, n int) {
	for range n {
		f.GetEventRecorder("web").Eventf(pod(podName), nil, corev1.EventTypeNormal, "Reason", "Act", "note")
		synctest.Wait()
	}
}

// wantLogCount checks how often the log contains text.
func (f *fixture) wantLogCount(text string, want int) {
	f.t.Helper()
	synctest.Wait()
	f.logMu.Lock()
	defer f.logMu.Unlock()
	if got := strings.Count(f.logged, text); got != want {
		f.t.Errorf("the log contains %q %d times, want %d:\n%s", text, got, want, f.logged)
	}
}

// wantRequests checks all requests so far. Each is written like "12m: PATCH count=3", with the time
// since the start, and the count of the series.
func (f *fixture) wantRequests(want ...string) {
	f.t.Helper()
	var got []string
	for _, req := range f.server.Requests() {
		event := eventsv1.Event{Series: &eventsv1.EventSeries{Count: 1}} // if the body has no series
		noError(f.t, json.Unmarshal(req.Body, &event))
		minute := int(req.At.Sub(f.start).Minutes())
		got = append(got, fmt.Sprintf("%dm: %s count=%d", minute, req.Verb, event.Series.Count))
	}
	expect.Equal(f.t, "requests", got, want)
}

// The final count of a series is sent again if the server was unreachable, but not if it refused.
func TestCountReachesTheServer(t *testing.T) {
	tests := map[string]struct {
		errs          []error
		shutDownAt    time.Duration
		want          []string // after the requests for the first two occurrences
		wantErrorLogs int
	}{
		"sent when the series ends": {shutDownAt: time.Hour, want: []string{"12m: PATCH count=3"}},
		"retried at the next check": {
			errs:          []error{errUnreachable},
			shutDownAt:    time.Hour,
			want:          []string{"12m: PATCH count=3", "18m: PATCH count=3"},
			wantErrorLogs: 1,
		},
		"retried at shutdown": {
			errs:          []error{errUnreachable},
			shutDownAt:    13 * time.Minute,
			want:          []string{"12m: PATCH count=3", "13m: PATCH count=3"},
			wantErrorLogs: 1,
		},
		"not retried after shutdown": {
			errs:          []error{errUnreachable},
			shutDownAt:    time.Minute,
			want:          []string{"1m: PATCH count=3"},
			wantErrorLogs: 1,
		},
		"not retried if forbidden": {
			errs:          []error{errForbidden},
			shutDownAt:    time.Hour,
			want:          []string{"12m: PATCH count=3"},
			wantErrorLogs: 1,
		},
		"the event is missing, and appears before it is recreated": {
			errs:       []error{errNotFound, errAlreadyExists},
			shutDownAt: time.Hour,
			want:       []string{"12m: PATCH count=3", "12m: POST count=3", "12m: PATCH count=3"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.recordEvents("p", 3)
				f.failNextRequests(tc.errs...)

				time.Sleep(tc.shutDownAt)
				f.shutDown()

				firstTwo := []string{"0m: POST count=1", "0m: PATCH count=2"}
				f.wantRequests(slices.Concat(firstTwo, tc.want)...)
				f.wantLogCount(`"Could not send an event"`, tc.wantErrorLogs)
			})
		})
	}
}

// Two series get an event every 4 minutes, so they never end. A single event has no count to send.
func TestAllCountsAreSentPeriodicallyAndAtTheStop(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for minute := 0; minute < 36; minute += 4 {
			f.recordEvents("p", 1)
			f.recordEvents("q", 1)
			if minute == 28 {
				f.recordEvents("single", 1)
			}
			time.Sleep(4 * time.Minute)
		}

		f.shutDown()

		f.wantRequests(
			"0m: POST count=1", "0m: POST count=1",
			"4m: PATCH count=2", "4m: PATCH count=2",
			"28m: POST count=1",                        // the single event
			"30m: PATCH count=8", "30m: PATCH count=8", // the periodic update
			"36m: PATCH count=9", "36m: PATCH count=9", // the shutdown
		)
	})
}

func TestRepetitionDuringTheFinalCountIsNotLost(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.recordEvents("p", 3)
		f.server.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			time.Sleep(2 * time.Second)
			return serve()
		})

		// The event occurs again halfway through the request that would end its series.
		time.Sleep(12*time.Minute + time.Second)
		f.recordEvents("p", 1)
		time.Sleep(time.Hour)

		f.wantRequests("0m: POST count=1", "0m: PATCH count=2", "12m: PATCH count=3", "18m: PATCH count=4")
	})
}

// Each event differs from the first in one respect: its controller, type, reason or action.
func TestEventsThatDifferAreNoSeries(t *testing.T) {
	withFixture(t, func(f *fixture) {
		web, db := f.GetEventRecorder("web"), f.GetEventRecorder("db")
		web.Eventf(pod("p"), nil, "Normal", "Reason", "Act", "note")
		synctest.Wait()

		db.Eventf(pod("p"), nil, "Normal", "Reason", "Act", "note")
		web.Eventf(pod("p"), nil, "Warning", "Reason", "Act", "note")
		web.Eventf(pod("p"), nil, "Normal", "OtherReason", "Act", "note")
		web.Eventf(pod("p"), nil, "Normal", "Reason", "OtherAction", "note")
		f.shutDown()

		f.wantRequests(slices.Repeat([]string{"0m: POST count=1"}, 5)...)
	})
}

// Two attempts fail to connect, which is logged once. The third decides whether there is an error.
func TestOnlyLostEventsAreLoggedAsErrors(t *testing.T) {
	terminatingErr := servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "")
	terminatingErr.ErrStatus.Details = &metav1.StatusDetails{
		Causes: []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}},
	}
	tests := map[string]struct {
		thirdErr      error
		wantErrorLogs int
	}{
		"stored":                       {thirdErr: nil, wantErrorLogs: 0},
		"namespace is being deleted":   {thirdErr: terminatingErr, wantErrorLogs: 0},
		"stored by an earlier attempt": {thirdErr: errAlreadyExists, wantErrorLogs: 0},
		"forbidden":                    {thirdErr: errForbidden, wantErrorLogs: 1},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.failNextRequests(errUnreachable, errUnreachable, tc.thirdErr)

				f.recordEvents("p", 1)
				time.Sleep(time.Minute)

				f.wantLogCount("will retry", 1)
				f.wantLogCount(`"event"="a/p.`, tc.wantErrorLogs) // only the error names the event
				thirdAt := f.server.Requests()[2].At.Sub(f.start)
				if thirdAt < 20*time.Second || thirdAt > 25*time.Second {
					f.t.Errorf("third attempt after %s, want two pauses of 10s to 12.5s", thirdAt)
				}
			})
		})
	}
}

// New events are dropped while 10,000 are pending. To avoid flooding the log, there is one message
// when that begins, and one with the total when the backlog has fallen below half.
func TestOverflowIsLoggedAtItsBeginningAndItsEnd(t *testing.T) {
	steps := []struct{ pending, wantEndLogs int }{
		{pending: 10_000, wantEndLogs: 0}, // dropped
		{pending: 10_000, wantEndLogs: 0}, // dropped
		{pending: 5000, wantEndLogs: 0},
		{pending: 4999, wantEndLogs: 1},
		{pending: 0, wantEndLogs: 1},
	}
	withFixture(t, func(f *fixture) {
		for i, step := range steps {
			f.series.mu.Lock()
			f.series.pending = step.pending
			f.series.mu.Unlock()

			f.recordEvents(fmt.Sprint("pod-", i), 1)

			f.wantLogCount("dropping new events", 1)
			f.wantLogCount("Dropped events", step.wantEndLogs)
		}
		f.wantLogCount(`"count"=2`, 1)
	})
}

// With both event APIs, the log shows each event, or why it was dropped.
func TestEveryEventIsLogged(t *testing.T) {
	withFixture(t, func(f *fixture) {
		node := &corev1.ObjectReference{Kind: "Node", Name: "n"}
		invalidRelated := &metav1.PartialObjectMetadata{} // has no kind
		recordWithBothAPIs := func(eventType string) {
			f.GetEventRecorder("web").Eventf(pod("p"), invalidRelated, eventType, "Scaled", "Act", "to %d", 3)
			f.GetEventRecorderFor("web").Eventf(node, eventType, "Scaled", "to %d", 3)
		}
		f.recordEvents("other", 1) // its related object is nil, which needs no warning

		recordWithBothAPIs(corev1.EventTypeWarning)
		const prefix = `"level"=1 "msg"="to 3" "type"="Warning" `
		f.wantLogCount(prefix+`"object"="a/p" "kind"="Pod" "reason"="Scaled" "action"="Act"`, 1)
		f.wantLogCount(prefix+`"object"="n" "kind"="Node" "reason"="Scaled"`, 1)
		f.wantLogCount("without its related object", 1)

		recordWithBothAPIs("InvalidType")
		f.wantLogCount(`must be Normal or Warning" "reason"="Scaled" "note"="to 3"`, 2)

		f.shutDown()
		recordWithBothAPIs(corev1.EventTypeNormal)
		f.wantLogCount("after shutdown", 2)
	})
}

// The first request fails, so the event is encoded again after its arguments have changed.
func TestEventKeepsCopiesOfItsArguments(t *testing.T) {
	for api, useCoreAPI := range map[string]bool{"core": true, "v1": false} {
		t.Run(api, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.failNextRequests(errUnreachable)
				node := &corev1.ObjectReference{Kind: "Node", Name: "n"}
				annotations := map[string]string{"k": "v"}
				if useCoreAPI {
					f.GetEventRecorderFor("web").AnnotatedEventf(node, annotations, "Normal", "Reason", "%d%%", 3)
				} else {
					f.GetEventRecorder("web").AnnotatedEventf(node, node, annotations, "Normal", "Reason", "Act", "%d%%", 3)
				}

				node.Name = "changed"
				annotations["k"] = "changed"
				time.Sleep(time.Minute)

				retry := string(f.server.Requests()[1].Body)
				expect.Contains(f.t, "annotations", retry, `"annotations":{"k":"v"}`)
				expect.Contains(f.t, "note, formatted only once", retry, `"3%"`)
				expect.Contains(f.t, "namespace for a Node's event", retry, `"namespace":"default"`)
				expect.Contains(f.t, "name of the event", retry, `"name":"n.`)
				expect.Contains(f.t, "reason", retry, `"reason":"Reason"`)
				if strings.Contains(retry, "changed") {
					f.t.Errorf("the retry contains the caller's later changes: %s", retry)
				}
			})
		})
	}
}

// If an object's TypeMeta is incomplete, the event's reference gets the rest from the Go type.
func TestPartOfAKindIsCompleted(t *testing.T) {
	tests := map[string]metav1.TypeMeta{
		"only the kind":       {Kind: "Pod"},
		"only the apiVersion": {APIVersion: "v1"},
	}
	for name, typeMeta := range tests {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				obj := &corev1.Pod{TypeMeta: typeMeta}

				f.GetEventRecorder("web").Eventf(obj, nil, corev1.EventTypeNormal, "Reason", "Act", "note")
				f.shutDown()

				var event eventsv1.Event
				noError(f.t, json.Unmarshal(f.server.Requests()[0].Body, &event))
				expect.Equal(f.t, "Regarding", event.Regarding, corev1.ObjectReference{APIVersion: "v1", Kind: "Pod"})
			})
		})
	}
}

// After one event has used up all its attempts, shutdown still sends a later one.
func TestEarlierOutageDoesNotPreventTheFlush(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const useCoreAPI = true
		recorder := f.GetEventRecorderFor("web")
		f.failNextRequests(slices.Repeat([]error{errUnreachable}, maxTries)...)
		recorder.Event(pod("lost"), corev1.EventTypeNormal, "Reason", "note")
		time.Sleep(time.Hour)

		recorder.Event(pod("flushed"), corev1.EventTypeNormal, "Reason", "note")
		f.shutDown()

		stored := storedEvents(f.t, f.server, useCoreAPI)
		if len(stored) != 1 {
			f.t.Fatalf("stored events = %s, want one", stored)
		}
		expect.Contains(f.t, "stored event", stored[0], `"flushed"`)
	})
}
