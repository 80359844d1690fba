// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
)

// similarEvents is the number of events that differ only in their message before client-go's correlator combines them.
const similarEvents = 10

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// failing returns a server that responds to request n, counted from 1, with the status code(n), unless that is 0.
func failing(code func(n int) int) *servertest.Server {
	s := servertest.New()
	s.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if c := code(len(s.Requests())); c != 0 {
			return nil, servertest.Failure(c, map[int]metav1.StatusReason{403: metav1.StatusReasonForbidden, 404: metav1.StatusReasonNotFound}[c], "")
		}
		return serve()
	})
	return s
}

// sent returns the body of request n, counted from 0.
func sent(t *testing.T, s *servertest.Server, n int) (body map[string]any) {
	t.Helper()
	if err := json.Unmarshal(s.Requests()[n].Body, &body); err != nil {
		t.Fatal(err)
	}
	return body
}

// withRecorders calls f with recorders that send to s. They stop when f returns.
func withRecorders(t *testing.T, s *servertest.Server, f func(t *testing.T, r *Recorders)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r, err := New(s.Config(), Options{HTTPClient: s.HTTPClient(), Log: logr.Discard()})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var done sync.WaitGroup
		done.Go(func() { r.Run(ctx) })
		defer done.Wait()
		defer cancel()
		f(t, r)
	})
}

func pod(name string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name, UID: "u-1", ResourceVersion: "7"}}
}

func TestEventsV1(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		r.GetEventRecorder("web").AnnotatedEventf(pod("p"), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n"}},
			map[string]string{"k": "v"}, corev1.EventTypeWarning, "Failed", "Start", "no %s", strings.Repeat("é", 600))
		synctest.Wait()
	})
	var e eventsv1.Event
	if err := json.Unmarshal(s.Requests()[0].Body, &e); err != nil {
		t.Fatal(err)
	}
	if got := s.Requests()[0]; got.Verb+" "+got.Path != "POST /apis/events.k8s.io/v1/namespaces/a/events" {
		t.Errorf("sent %s", got)
	}
	if e.Regarding.Kind != "Pod" || e.Regarding.APIVersion != "v1" || e.Regarding.UID != "u-1" || e.Related.Name != "n" || e.Annotations["k"] != "v" {
		t.Errorf("event %+v", e)
	}
	if e.ReportingController != "web" || len(e.ReportingInstance) > maxInstance || e.Action != "Start" || e.Type != "Warning" {
		t.Errorf("event %+v", e)
	}
	if len(e.Note) > maxNote || !strings.HasSuffix(e.Note, "é") {
		t.Errorf("the note has %d bytes or is cut within a character", len(e.Note))
	}
}

func TestRepetitionsBecomeASeries(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		rec := r.GetEventRecorder("web")
		for range 10 {
			rec.Eventf(pod("p"), nil, corev1.EventTypeNormal, "Scaled", "Scale", "once more")
			time.Sleep(time.Second)
		}
		if got := fmt.Sprint(s.Count("POST"), s.Count("PATCH")); got != "1 1" {
			t.Errorf("creates and patches: %s, want 1 1", got)
		}
	})
	// At the end, the count of later events is flushed.
	if got := fmt.Sprint(s.Count("POST"), s.Count("PATCH")); got != "1 2" {
		t.Fatalf("creates and patches: %s, want 1 2", got)
	}
	if got := sent(t, s, 2)["series"].(map[string]any)["count"]; got != 10.0 {
		t.Errorf("the series counts %v, want 10", got)
	}
}

func TestSeriesEnds(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		rec := r.GetEventRecorder("web")
		rec.Eventf(pod("p"), nil, corev1.EventTypeNormal, "Scaled", "Scale", "once")
		time.Sleep(2*seriesEnd + time.Second)
		rec.Eventf(pod("p"), nil, corev1.EventTypeNormal, "Scaled", "Scale", "again")
		synctest.Wait()
	})
	if got := s.Count("POST"); got != 2 {
		t.Errorf("%d creates, want 2: the events are too far apart for a series", got)
	}
}

func TestOnlyCoreEventsHaveARateLimit(t *testing.T) {
	for _, core := range []bool{false, true} {
		s := servertest.New()
		withRecorders(t, s, func(t *testing.T, r *Recorders) {
			record := func(name, eventtype, reason string) {
				if core {
					r.GetEventRecorderFor("web").Event(pod(name), eventtype, reason, "m")
				} else {
					r.GetEventRecorder("web").Eventf(pod(name), nil, eventtype, reason, "Act", "m")
				}
			}
			for i := range 200 {
				record("p", corev1.EventTypeNormal, fmt.Sprintf("Reason%d", i))
			}
			record("other", corev1.EventTypeNormal, "R")
			record("p", corev1.EventTypeWarning, "R")
			synctest.Wait()
		})
		want := 200
		if core {
			want = 25
		}
		if got := s.Count("POST"); got != want+2 {
			t.Errorf("core %v: %d events were sent, want %d for one object, its warning and 1 for the other object", core, got, want)
		}
	}
}

func TestCoreEventsAreCounted(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		for range 3 {
			r.GetEventRecorderFor("web").Eventf(pod("p"), corev1.EventTypeNormal, "Scaled", "to %d", 3)
			synctest.Wait()
		}
	})
	if got := s.Requests()[0]; got.Verb+" "+got.Path != "POST /api/v1/namespaces/a/events" {
		t.Errorf("sent %s", got)
	}
	if got := fmt.Sprint(s.Count("POST"), s.Count("PATCH")); got != "1 2" {
		t.Fatalf("creates and patches: %s, want 1 2", got)
	}
	if got := sent(t, s, 2)["count"]; got != 3.0 {
		t.Errorf("count is %v, want 3", got)
	}
}

// From the tenth on, events that differ only in their message are combined.
func TestSimilarCoreEventsAreCombined(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		for n := range 12 {
			r.GetEventRecorderFor("web").Eventf(pod("p"), corev1.EventTypeNormal, "Scaled", "to %d", n)
			synctest.Wait()
		}
	})
	if got := fmt.Sprint(s.Count("POST"), s.Count("PATCH")); got != "10 2" {
		t.Fatalf("creates and patches: %s, want 10 2", got)
	}
	last := sent(t, s, len(s.Requests())-1)
	if last["count"] != 3.0 || last["message"] != "(combined from similar events): to 11" || last["lastTimestamp"] == nil {
		t.Errorf("the last patch is %v", last)
	}
}

// Events and combined events have valid names, whatever the object's name.
func TestEventNames(t *testing.T) {
	for _, name := range []string{"p", "system:node", strings.Repeat("a", 253), strings.Repeat("a", 199) + "-" + strings.Repeat("b", 50), ""} {
		s := servertest.New()
		withRecorders(t, s, func(t *testing.T, r *Recorders) {
			r.GetEventRecorder("web").Eventf(pod(name), nil, corev1.EventTypeNormal, "R", "Act", "m")
			for n := range similarEvents {
				r.GetEventRecorderFor("web").Eventf(pod(name), corev1.EventTypeNormal, "Scaled", "to %d", n)
			}
		})
		if got := s.Count("POST"); got != similarEvents+1 {
			t.Fatalf("%q: %d creates, want %d", name, got, similarEvents+1)
		}
		for n := range s.Requests() {
			made := sent(t, s, n)["metadata"].(map[string]any)["name"].(string)
			if wrong := validation.IsDNS1123Subdomain(made); wrong != nil {
				t.Fatalf("%q: an event has the invalid name %q: %v", name, made, wrong)
			}
		}
	}
}

// If the server does not have the first event, a repetition is created with the total count.
func TestDeletedEventIsCreatedAgain(t *testing.T) {
	for _, core := range []bool{false, true} {
		s := failing(func(n int) int {
			if n == 1 {
				return 403
			}
			return 0
		})
		withRecorders(t, s, func(t *testing.T, r *Recorders) {
			for range 2 {
				if core {
					r.GetEventRecorderFor("web").Event(pod("p"), corev1.EventTypeNormal, "R", "m")
				} else {
					r.GetEventRecorder("web").Eventf(pod("p"), nil, corev1.EventTypeNormal, "R", "Act", "m")
				}
				synctest.Wait()
			}
		})
		if got := fmt.Sprint(s.Count("POST"), s.Count("PATCH")); got != "2 1" {
			t.Fatalf("core %v: creates and patches: %s, want 2 1", core, got)
		}
		count := sent(t, s, 2)["count"]
		if !core {
			count = sent(t, s, 2)["series"].(map[string]any)["count"]
		}
		if count != 2.0 {
			t.Errorf("core %v: the event that was created again counts %v, want 2", core, count)
		}
	}
}

func TestRejectedEventsAreNotRetried(t *testing.T) {
	s := failing(func(int) int { return 403 })
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		r.GetEventRecorder("web").Eventf(pod("p"), nil, corev1.EventTypeNormal, "R", "Act", "m")
		r.GetEventRecorderFor("web").Event(pod("p"), corev1.EventTypeNormal, "R", "m")
		time.Sleep(time.Hour)
	})
	if got := len(s.Requests()); got != 2 {
		t.Errorf("%d requests, want 2: rejected events are not retried", got)
	}
}

func TestRetriesEnd(t *testing.T) {
	c := scenario{record: aboutPods(1), fault: outage(0, time.Hour, errUnreachable), wait: time.Hour}
	_, got := c.run(t, ours, false)
	if _, want := c.run(t, theirs, false); got != want {
		t.Errorf("%d requests, client-go sends %d", got, want)
	}
}

func TestFlushAndLateEvents(t *testing.T) {
	s := servertest.New()
	var late EventRecorder
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		late = r.GetEventRecorder("web")
		for i := range 20 {
			late.Eventf(pod(fmt.Sprint(i)), nil, corev1.EventTypeNormal, "R", "Act", "m")
		}
		// The context ends now, with all of them queued.
	})
	if got := s.Count("POST"); got != 20 {
		t.Errorf("%d events were sent by the end, want 20", got)
	}
	late.Eventf(pod("p"), nil, corev1.EventTypeNormal, "R", "Act", "m")
	if got := s.Count("POST"); got != 20 {
		t.Errorf("an event was sent after the end")
	}
}

func TestPendingEventsAreBounded(t *testing.T) {
	s := servertest.New()
	s.Intercept(func(r *servertest.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		<-r.HTTP.Context().Done()
		return nil, r.HTTP.Context().Err()
	})
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		r.series.pending = maxPending - 3
		for i := range 10 {
			r.GetEventRecorder("web").Eventf(pod(fmt.Sprint(i)), nil, corev1.EventTypeNormal, "R", "Act", "m")
		}
		synctest.Wait()
		if got := s.Count("POST"); got != 3 || r.series.dropped != 7 || len(r.series.active) != 3 {
			t.Errorf("%d sent, %d dropped, %d remembered", got, r.series.dropped, len(r.series.active))
		}
	})
}

func TestBadEvents(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		r.GetEventRecorder("web").Eventf(nil, nil, corev1.EventTypeNormal, "R", "Act", "m")
		r.GetEventRecorder("web").Eventf(pod("p"), nil, "Strange", "R", "Act", "m")
		r.GetEventRecorderFor("web").Event((*corev1.Pod)(nil), corev1.EventTypeNormal, "R", "m")
		synctest.Wait()
	})
	if got := len(s.Requests()); got != 0 {
		t.Errorf("%d requests, want none", got)
	}
}

// If the scheme does not contain the object's type, its TypeMeta is used, as in client-go's recorder. Leader election records
// events about a Lease, which is often not in the program's scheme.
func TestUnregisteredKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := servertest.New()
		r, err := New(s.Config(), Options{HTTPClient: s.HTTPClient(), Log: logr.Discard(), Scheme: runtime.NewScheme()})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var done sync.WaitGroup
		done.Go(func() { r.Run(ctx) })
		defer done.Wait()
		defer cancel()
		named := pod("named")
		named.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
		for _, p := range []*corev1.Pod{named, pod("nameless")} {
			r.GetEventRecorder("web").Eventf(p, nil, corev1.EventTypeNormal, "R", "Act", "m")
			r.GetEventRecorderFor("web").Event(p, corev1.EventTypeNormal, "R", "m")
		}
		synctest.Wait()
		if got := s.Count("POST"); got != 2 {
			t.Errorf("%d events were sent, want the 2 about the object that names its kind", got)
		}
	})
}

func TestEventBroadcaster(t *testing.T) {
	s := servertest.New()
	synctest.Test(t, func(t *testing.T) {
		b := record.NewBroadcaster()
		r, err := New(s.Config(), Options{HTTPClient: s.HTTPClient(), Log: logr.Discard(), EventBroadcaster: b})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var done sync.WaitGroup
		done.Go(func() { r.Run(ctx) })
		synctest.Wait()
		r.GetEventRecorderFor("web").Event(pod("p"), corev1.EventTypeNormal, "R", "m")
		synctest.Wait()
		if got := s.Count("POST"); got != 1 {
			t.Errorf("%d events were sent, want 1", got)
		}
		cancel()
		done.Wait()
		b.Shutdown()
	})
}

// The clock does not advance between these events, as can happen with a coarse one.
func TestSimultaneousEventsAreAllStored(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		for i := range 5 {
			r.GetEventRecorder("web").Eventf(pod("p"), pod(fmt.Sprint(i)), corev1.EventTypeNormal, "R", "Act", "m")
		}
		synctest.Wait()
		if got := len(storedEvents(t, s, false)); got != 5 {
			t.Errorf("%d events are stored, want 5", got)
		}
	})
}

func TestUnusualReferences(t *testing.T) {
	s := servertest.New()
	withRecorders(t, s, func(t *testing.T, r *Recorders) {
		rec := r.GetEventRecorder("web")
		rec.Eventf(pod("p"), (*corev1.Pod)(nil), corev1.EventTypeNormal, "RelatedIsNil", "Act", "m")
		rec.Eventf(pod("q"), &metav1.PartialObjectMetadata{}, corev1.EventTypeNormal, "RelatedHasNoKind", "Act", "m")
		rec.Eventf(&corev1.PodList{}, nil, corev1.EventTypeNormal, "List", "Act", "m")
		synctest.Wait()
		if got := storedEvents(t, s, false); len(got) != 3 {
			t.Errorf("want 3 events: %s", got)
		}
	})
}

func TestStop(t *testing.T) {
	for name, c := range map[string]struct {
		delay  time.Duration
		err    error
		limit  time.Duration
		stored bool
	}{
		"healthy":     {stored: true},
		"slow":        {delay: time.Second, limit: 4 * time.Second, stored: true},
		"hanging":     {delay: time.Hour, limit: flushLimit},
		"unreachable": {err: errUnreachable},
	} {
		for _, core := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s, began := servertest.New(), time.Now()
				s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
					if c.err != nil {
						return nil, c.err
					}
					select {
					case <-time.After(c.delay):
						return serve()
					case <-r.HTTP.Context().Done():
						return nil, r.HTTP.Context().Err()
					}
				})
				ctx, cancel := context.WithCancel(t.Context())
				v1, coreV1, run := ours(ctx, t, s)
				for range 3 {
					if core {
						coreV1.Event(pod("p"), corev1.EventTypeNormal, "R", "m")
					} else {
						v1.Eventf(pod("p"), nil, corev1.EventTypeNormal, "R", "Act", "m")
					}
				}
				cancel()
				run()
				got := storedEvents(t, s, core)
				if took := time.Since(began); took > c.limit || c.stored != (len(got) == 1 && strings.Contains(got[0], `"count":3`)) {
					t.Errorf("%s, core %v: stopped after %s with %s", name, core, took, got)
				}
			})
		}
	}
}

// Leader election records events about a Lease that names its kind. The program need not add that type to its scheme.
func TestObjectThatNamesItsKindCausesNoAdvice(t *testing.T) {
	var lines []string
	log.SetLogger(funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{}))
	lease := &coordinationv1.Lease{TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"}}
	ref, err := (&Recorders{scheme: runtime.NewScheme()}).reference(lease)
	if err != nil || ref.Kind != "Lease" || ref.APIVersion != "coordination.k8s.io/v1" || len(lines) > 0 {
		t.Errorf("got %v, %v and the log %q; want a reference to the Lease and no log", ref, err, lines)
	}
}
