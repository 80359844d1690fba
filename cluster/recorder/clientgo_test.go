// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	eventsclient "k8s.io/client-go/kubernetes/typed/events/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// This package replaces client-go's event recorders. In each scenario, and with both event APIs, it
// must store the same events as client-go does, with about as many requests.
func TestSameAsClientGo(t *testing.T) {
	for name, sc := range scenarios {
		for api, useCoreAPI := range map[string]bool{"core": true, "v1": false} {
			t.Run(name+"/"+api, func(t *testing.T) {
				ourEvents, ourRequests := sc.run(t, ours, useCoreAPI)
				theirEvents, theirRequests := sc.run(t, theirs, useCoreAPI)

				if theirRequests == 0 {
					t.Fatal("client-go sent no request, so there is nothing to compare")
				}
				if !useCoreAPI && sc.parallelEvents > 0 && clientGoSendsSerially(t) {
					// client-go falls behind here, and this package must not.
					expect.Equal(t, "number of stored events", len(ourEvents), sc.parallelEvents)
					return
				}
				expect.Equal(t, "stored events", ourEvents, theirEvents)

				limit := theirRequests + theirRequests/4 // retries have up to 25% jitter
				if ourRequests > limit {
					t.Errorf("sent %d requests, want at most %d", ourRequests, limit)
				}
			})
		}
	}
}

// clientGoSendsSerially reports whether client-go's recorder for events.k8s.io waits for each
// response before it sends the next event. It does so since v0.38.
func clientGoSendsSerially(t *testing.T) bool {
	timeForOneRequest := scenario{record: aboutPods(2), fault: latency(2 * time.Second), wait: 3 * time.Second}
	stored, _ := timeForOneRequest.run(t, theirs, false)
	return len(stored) == 1
}

// A scenario says which events a program records, and how the server behaves meanwhile.
type scenario struct {
	record    func(emitFunc)
	fault     faultFunc     // optional
	wait      time.Duration // between recording and reading the stored events
	beforeRun bool          // the events are recorded and read before Run is called

	// parallelEvents is set if the result depends on sending events in parallel. It is how many are
	// then stored.
	parallelEvents int
}

var errUnreachable = errors.New("no route to the server")

// Repeats of an event form a series. Its count is sent every 30 minutes and when it ends, which is
// 6 to 12 minutes after the last repeat. A request is retried for about two minutes.
var scenarios = map[string]scenario{
	"the objects change between events": {record: func(emit emitFunc) {
		parent, child := pod("p"), pod("child")
		emit(parent, child, "first")
		parent.ResourceVersion = "8"
		emit(parent, child, "second")
		child.ResourceVersion = "9"
		emit(parent, child, "third")
	}},
	"many events about one object": {record: func(emit emitFunc) {
		for i := range 40 { // client-go's spam filter allows 25
			emit(pod("p"), pod(fmt.Sprint("child", i)), fmt.Sprint("created ", i))
		}
	}},
	"TypeMeta contradicts the Go type": {record: func(emit emitFunc) {
		obj := pod("p")
		obj.APIVersion, obj.Kind = "example.com/v1", "Widget"
		emit(obj, nil, "note")
	}},
	"an event before Run":          {record: aboutPods(1), beforeRun: true},
	"a series of over 30 minutes":  {record: sameEvent(80, 31*time.Second)},
	"a series that has ended":      {record: sameEvent(5, time.Second), wait: 13 * time.Minute},
	"repeats over 6 minutes apart": {record: sameEvent(9, 7*time.Minute)},
	"a series ends during an outage": {
		record: sameEvent(5, time.Second),
		fault:  outage(30*time.Second, 20*time.Minute, errUnreachable),
		wait:   25 * time.Minute,
	},
	"a series is forbidden at first": {
		record: sameEvent(2, time.Second),
		fault:  outage(0, time.Minute, servertest.Failure(http.StatusForbidden, "", "")),
		wait:   13 * time.Minute,
	},
	"an outage ends before the last retry": {
		record: aboutPods(3),
		fault:  outage(0, 95*time.Second, errUnreachable),
		wait:   2 * time.Minute,

		parallelEvents: 3,
	},
	"an overloaded server": {
		record: sameEvent(2, time.Hour),
		fault:  outage(0, time.Minute, servertest.Failure(http.StatusServiceUnavailable, "", "")),
	},
	"very slow responses": {record: aboutPods(1), fault: latency(40 * time.Second), wait: time.Minute},
	"a burst on a slow server": {
		record: aboutPods(1100), // client-go's queue holds 1000
		fault:  latency(2 * time.Second),
		wait:   3 * time.Second,

		parallelEvents: 1100,
	},
}

// An emitFunc records an event with the API under test. core/v1 ignores the related object.
type emitFunc func(regarding, related *corev1.Pod, note string)

// aboutPods records one event for each of n Pods.
func aboutPods(n int) func(emitFunc) {
	return func(emit emitFunc) {
		for i := range n {
			emit(pod(fmt.Sprint("p", i)), nil, "note")
		}
	}
}

// sameEvent records one event n times, with a pause after each.
func sameEvent(n int, pause time.Duration) func(emitFunc) {
	return func(emit emitFunc) {
		for range n {
			emit(pod("p"), nil, "note")
			time.Sleep(pause)
		}
	}
}

// A faultFunc delays or fails a request, depending on the time since the start of the scenario.
type faultFunc func(elapsed time.Duration) (delay time.Duration, err error)

// latency delays every request.
func latency(delay time.Duration) faultFunc {
	return func(time.Duration) (time.Duration, error) { return delay, nil }
}

// outage fails the requests within a period.
func outage(from, to time.Duration, err error) faultFunc {
	return func(elapsed time.Duration) (time.Duration, error) {
		if from <= elapsed && elapsed < to {
			return 0, err
		}
		return 0, nil
	}
}

// hook returns a server hook that injects the fault, starting now. Delays end early with ctx.
func (fault faultFunc) hook(ctx context.Context) servertest.Hook {
	start := time.Now()
	return func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		delay, err := fault(time.Since(start))
		if err != nil {
			return nil, err
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		case <-r.HTTP.Context().Done():
			return nil, r.HTTP.Context().Err()
		}
		return serve()
	}
}

// An implementation returns recorders for events.k8s.io/v1 and for core/v1, and a function that
// runs them until the context ends.
type implementation func(context.Context, *testing.T, *servertest.Server) (events.EventRecorder, record.EventRecorder, func())

// ours is the implementation of this package.
func ours(ctx context.Context, t *testing.T, s *servertest.Server) (events.EventRecorder, record.EventRecorder, func()) {
	r, err := New(s.Config(), Options{HTTPClient: s.HTTPClient()})
	noError(t, err)
	return r.GetEventRecorder("web"), r.GetEventRecorderFor("web"), func() { r.Run(ctx) }
}

// theirs is the implementation of client-go, with the settings of controller-runtime.
func theirs(ctx context.Context, t *testing.T, s *servertest.Server) (events.EventRecorder, record.EventRecorder, func()) {
	ctx = logr.NewContext(ctx, logr.Discard())

	coreSink := &coreclient.EventSinkImpl{Interface: coreclient.NewForConfigOrDie(s.Config()).Events("")}
	coreBroadcaster := record.NewBroadcaster(record.WithContext(ctx))
	coreBroadcaster.StartRecordingToSink(coreSink)
	coreRecorder := coreBroadcaster.NewRecorder(scheme.Scheme, corev1.EventSource{Component: "web"})

	sink := &events.EventSinkImpl{Interface: eventsclient.NewForConfigOrDie(s.Config())}
	broadcaster := events.NewBroadcaster(sink)
	noError(t, broadcaster.StartRecordingToSinkWithContext(ctx))

	run := func() {
		<-ctx.Done()
		broadcaster.Shutdown()
	}
	return broadcaster.NewRecorder(scheme.Scheme, "web"), coreRecorder, run
}

// run plays the scenario in virtual time. It returns the stored events and the number of requests.
func (sc scenario) run(t *testing.T, newRecorders implementation, useCoreAPI bool) (stored []string, requests int64) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()

		server := servertest.New()
		if sc.fault != nil {
			server.Intercept(sc.fault.hook(ctx))
		}
		recorder, coreRecorder, run := newRecorders(ctx, t, server)
		if sc.beforeRun {
			defer running.Go(run) // only to shut the recorders down
		} else {
			running.Go(run)
		}

		sc.record(func(regarding, related *corev1.Pod, note string) {
			switch {
			case useCoreAPI:
				coreRecorder.Event(regarding, corev1.EventTypeNormal, "Reason", note)
			case related == nil: // a nil *Pod would not be a nil interface
				recorder.Eventf(regarding, nil, corev1.EventTypeNormal, "Reason", "Act", "%s", note)
			default:
				recorder.Eventf(regarding, related, corev1.EventTypeNormal, "Reason", "Act", "%s", note)
			}
			time.Sleep(time.Millisecond) // client-go derives an event's name from the time
		})
		time.Sleep(sc.wait)
		synctest.Wait()

		requests = int64(len(server.Requests()))
		stored = storedEvents(t, server, useCoreAPI)
	})
	return stored, requests
}

// storedEvents returns the events on the server as sorted JSON, without their generated metadata.
// It removes the server's hook, so that no fault affects its own request.
func storedEvents(t *testing.T, server *servertest.Server, useCoreAPI bool) (all []string) {
	path := "/apis/events.k8s.io/v1/events"
	if useCoreAPI {
		path = "/api/v1/events"
	}
	server.Intercept(nil)

	resp, err := server.HTTPClient().Get(server.Config().Host + path)
	noError(t, err)
	var list unstructured.UnstructuredList
	noError(t, json.NewDecoder(resp.Body).Decode(&list))
	noError(t, resp.Body.Close())

	for _, event := range list.Items {
		delete(event.Object, "metadata")
		text, err := event.MarshalJSON()
		noError(t, err)
		all = append(all, string(text))
	}
	slices.Sort(all)
	return all
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
