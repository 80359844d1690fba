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
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	eventsclient "k8s.io/client-go/kubernetes/typed/events/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/client/servertest"
)

// emit records an event with one of the two APIs. core/v1 has no related object.
type emit func(regarding, related *corev1.Pod, note string)

// scenario is what a program records and what the server does.
type scenario struct {
	record func(emit)
	// fault delays or fails a request that arrives this long after the start.
	fault     func(at time.Duration) (time.Duration, error)
	wait      time.Duration // between recording and looking at the server
	beforeRun bool
}

// implementation returns recorders that work until ctx ends, and the function that runs them.
type implementation func(ctx context.Context, t *testing.T, s *servertest.Server) (events.EventRecorder, record.EventRecorder, func())

func ours(ctx context.Context, t *testing.T, s *servertest.Server) (events.EventRecorder, record.EventRecorder, func()) {
	r, err := New(s.Config(), Options{HTTPClient: s.HTTPClient()})
	if err != nil {
		t.Fatal(err)
	}
	return r.GetEventRecorder("web"), r.GetEventRecorderFor("web"), func() { r.Run(ctx) }
}

// theirs has client-go's recorders with the settings of controller-runtime.
func theirs(ctx context.Context, t *testing.T, s *servertest.Server) (events.EventRecorder, record.EventRecorder, func()) {
	ctx = logr.NewContext(ctx, logr.Discard())
	core := record.NewBroadcaster(record.WithContext(ctx))
	core.StartRecordingToSink(&coreclient.EventSinkImpl{Interface: coreclient.NewForConfigOrDie(s.Config()).Events("")})
	v1 := events.NewBroadcaster(&events.EventSinkImpl{Interface: eventsclient.NewForConfigOrDie(s.Config())})
	if err := v1.StartRecordingToSinkWithContext(ctx); err != nil {
		t.Fatal(err)
	}
	return v1.NewRecorder(scheme.Scheme, "web"), core.NewRecorder(scheme.Scheme, corev1.EventSource{Component: "web"}), func() {
		<-ctx.Done()
		v1.Shutdown()
	}
}

// storedEvents returns the events on the server as sorted JSON, without their metadata.
func storedEvents(t *testing.T, s *servertest.Server, core bool) (all []string) {
	path := "/apis/" + eventsv1.SchemeGroupVersion.String()
	if core {
		path = "/api/v1"
	}
	s.Intercept(nil)
	resp, err := s.HTTPClient().Get(s.Config().Host + path + "/events")
	if err != nil {
		t.Fatal(err)
	}
	var list unstructured.UnstructuredList
	if err := errors.Join(json.NewDecoder(resp.Body).Decode(&list), resp.Body.Close()); err != nil {
		t.Fatal(err)
	}
	for _, event := range list.Items {
		delete(event.Object, "metadata")
		text, err := event.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, string(text))
	}
	slices.Sort(all)
	return all
}

func (c scenario) run(t *testing.T, with implementation, core bool) (stored []string, requests int64) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		s, began := servertest.New(), time.Now()
		var count atomic.Int64
		s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			count.Add(1)
			if c.fault != nil {
				delay, err := c.fault(time.Since(began))
				if err != nil {
					return nil, err
				}
				select {
				case <-time.After(delay):
				case <-ctx.Done():
				case <-r.HTTP.Context().Done():
					return nil, r.HTTP.Context().Err()
				}
			}
			return serve()
		})
		v1, coreV1, run := with(ctx, t, s)
		if c.beforeRun {
			defer running.Go(run)
		} else {
			running.Go(run)
		}
		c.record(func(regarding, related *corev1.Pod, note string) {
			switch {
			case core:
				coreV1.Event(regarding, corev1.EventTypeNormal, "Reason", note)
			case related == nil:
				v1.Eventf(regarding, nil, corev1.EventTypeNormal, "Reason", "Act", "%s", note)
			default:
				v1.Eventf(regarding, related, corev1.EventTypeNormal, "Reason", "Act", "%s", note)
			}
			time.Sleep(time.Millisecond) // client-go names events after the time
		})
		time.Sleep(c.wait)
		synctest.Wait()
		stored, requests = storedEvents(t, s, core), count.Load()
	})
	return stored, requests
}

func aboutPods(n int) func(emit) {
	return func(event emit) {
		for i := range n {
			event(pod(fmt.Sprint("p", i)), nil, "note")
		}
	}
}

func repeated(n int, every time.Duration) func(emit) {
	return func(event emit) {
		for range n {
			event(pod("p"), nil, "note")
			time.Sleep(every)
		}
	}
}

func slow(delay time.Duration) func(time.Duration) (time.Duration, error) {
	return func(time.Duration) (time.Duration, error) { return delay, nil }
}

func outage(from, to time.Duration, err error) func(time.Duration) (time.Duration, error) {
	return func(at time.Duration) (time.Duration, error) {
		if from <= at && at < to {
			return 0, err
		}
		return 0, nil
	}
}

var errUnreachable = errors.New("no route to the server")

var scenarios = map[string]scenario{
	"the object changes": {record: func(event emit) {
		p, child := pod("p"), pod("child")
		event(p, child, "first")
		p.ResourceVersion = "8"
		event(p, child, "second")
		child.ResourceVersion = "9"
		event(p, child, "third")
	}},
	"40 children": {record: func(event emit) {
		for i := range 40 {
			event(pod("p"), pod(fmt.Sprint("child", i)), fmt.Sprint("created ", i))
		}
	}},
	"the object names another kind": {record: func(event emit) {
		p := pod("p")
		p.APIVersion, p.Kind = "example.com/v1", "Widget"
		event(p, nil, "note")
	}},
	"before Run":                   {record: aboutPods(1), beforeRun: true},
	"a long series":                {record: repeated(80, 31*time.Second)},
	"a series that has ended":      {record: repeated(5, time.Second), wait: 13 * time.Minute},
	"rare repetitions":             {record: repeated(9, 7*time.Minute)},
	"a series ends in an outage":   {record: repeated(5, time.Second), fault: outage(30*time.Second, 20*time.Minute, errUnreachable), wait: 25 * time.Minute},
	"a rejected series":            {record: repeated(2, time.Second), fault: outage(0, time.Minute, servertest.Failure(403, "", "")), wait: 13 * time.Minute},
	"an outage of 95 s":            {record: aboutPods(3), fault: outage(0, 95*time.Second, errUnreachable), wait: 2 * time.Minute},
	"an overloaded server":         {record: repeated(2, time.Hour), fault: outage(0, time.Minute, servertest.Failure(503, "", ""))},
	"answers take 40 s":            {record: aboutPods(1), fault: slow(40 * time.Second), wait: time.Minute},
	"a burst on a sluggish server": {record: aboutPods(1100), fault: slow(2 * time.Second), wait: 3 * time.Second},
}

func TestSameAsClientGo(t *testing.T) {
	for name, c := range scenarios {
		for api, core := range map[string]bool{"core": true, "v1": false} {
			t.Run(name+"/"+api, func(t *testing.T) {
				got, sent := c.run(t, ours, core)
				want, limit := c.run(t, theirs, core)
				if limit == 0 {
					t.Fatal("client-go sent nothing")
				}
				if !slices.Equal(got, want) {
					t.Errorf("%d events are stored, want %d:\n%.900s\nwant\n%.900s", len(got), len(want), strings.Join(got, ""), strings.Join(want, ""))
				}
				if sent > limit+limit/4 { // retries have jitter
					t.Errorf("%d requests, client-go sends %d", sent, limit)
				}
			})
		}
	}
}
