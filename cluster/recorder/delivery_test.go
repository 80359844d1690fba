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

// rig has running recorders, their server and their log.
type rig struct {
	*Recorders
	t      *testing.T
	server *servertest.Server
	began  time.Time
	stop   func()

	logLock sync.Mutex
	logged  string
}

// withAnswers runs a test in virtual time. The server fails the first requests with the given errors, unless they are nil.
func withAnswers(t *testing.T, answers []error, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, server: servertest.New(), began: time.Now()}
		r.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if n := slices.Index(r.server.Requests(), req); n < len(answers) && answers[n] != nil {
				return nil, answers[n]
			}
			return serve()
		})
		var err error
		r.Recorders, err = New(r.server.Config(), Options{Log: funcr.New(func(_, line string) {
			r.logLock.Lock()
			defer r.logLock.Unlock()
			r.logged += line + "\n"
		}, funcr.Options{Verbosity: 1})})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { r.Run(ctx) })
		r.stop = func() {
			cancel()
			running.Wait()
		}
		defer r.stop()
		test(r)
	})
}

// repeat records the same event n times.
func (r *rig) repeat(name string, n int) {
	for range n {
		r.GetEventRecorder("web").Eventf(pod(name), nil, corev1.EventTypeNormal, "R", "Act", "m")
		synctest.Wait()
	}
}

func (r *rig) wantLogged(text string, n int) {
	r.t.Helper()
	synctest.Wait()
	r.logLock.Lock()
	defer r.logLock.Unlock()
	if strings.Count(r.logged, text) != n {
		r.t.Errorf("want %q %d times in the log:\n%s", text, n, r.logged)
	}
}

// sentEvent is a request for an event, with the count of its series.
type sentEvent struct {
	Minute int
	Verb   string
	Count  int32
}

// The requests for the first and the second occurrence of an event at the start.
var created, countedTwice = sentEvent{Verb: "POST", Count: 1}, sentEvent{Verb: "PATCH", Count: 2}

func (r *rig) wantSent(want []sentEvent) {
	r.t.Helper()
	var all []sentEvent
	for _, req := range r.server.Requests() {
		event := eventsv1.Event{Series: &eventsv1.EventSeries{Count: 1}}
		err := json.Unmarshal(req.Body, &event)
		if err != nil {
			r.t.Fatal(err)
		}
		all = append(all, sentEvent{Minute: int(req.At.Sub(r.began).Minutes()), Verb: req.Verb, Count: event.Series.Count})
	}
	expect.Equal(r.t, "requests", all, want)
}

func TestCountReachesTheServer(t *testing.T) {
	notFound, exists := servertest.Failure(404, "NotFound", ""), servertest.Failure(409, "AlreadyExists", "")
	for name, c := range map[string]struct {
		answers  []error // from the third request on
		stopAt   time.Duration
		want     []sentEvent
		failures int
	}{
		"at the end of the series": {stopAt: time.Hour, want: []sentEvent{{Minute: 12, Verb: "PATCH", Count: 3}}, failures: 0},
		"retried": {
			answers: []error{errUnreachable}, stopAt: time.Hour,
			want: []sentEvent{{Minute: 12, Verb: "PATCH", Count: 3}, {Minute: 18, Verb: "PATCH", Count: 3}}, failures: 1,
		},
		"retried at the stop": {
			answers: []error{errUnreachable}, stopAt: 13 * time.Minute,
			want: []sentEvent{{Minute: 12, Verb: "PATCH", Count: 3}, {Minute: 13, Verb: "PATCH", Count: 3}}, failures: 1,
		},
		"fails at the stop": {
			answers: []error{errUnreachable}, stopAt: time.Minute, want: []sentEvent{{Minute: 1, Verb: "PATCH", Count: 3}}, failures: 1,
		},
		"forbidden": {
			answers: []error{servertest.Failure(403, "Forbidden", "")}, stopAt: time.Hour,
			want: []sentEvent{{Minute: 12, Verb: "PATCH", Count: 3}}, failures: 1,
		},
		"the event has expired": {
			answers: []error{notFound, exists}, stopAt: time.Hour,
			want: []sentEvent{
				{Minute: 12, Verb: "PATCH", Count: 3}, {Minute: 12, Verb: "POST", Count: 3}, {Minute: 12, Verb: "PATCH", Count: 3},
			},
			failures: 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withAnswers(t, append([]error{nil, nil}, c.answers...), func(r *rig) {
				r.repeat("p", 3)
				time.Sleep(c.stopAt)

				r.stop()

				r.wantSent(append([]sentEvent{created, countedTwice}, c.want...))
				r.wantLogged(`"Could not send an event"`, c.failures)
			})
		})
	}
}

func TestAllCountsAreSentPeriodicallyAndAtTheStop(t *testing.T) {
	withAnswers(t, nil, func(r *rig) {
		for round := range 9 {
			r.repeat("p", 1)
			r.repeat("q", 1)
			if round == 7 {
				r.repeat("single", 1)
			}
			time.Sleep(4 * time.Minute)
		}

		r.stop()

		r.wantSent([]sentEvent{
			created, created, {Minute: 4, Verb: "PATCH", Count: 2}, {Minute: 4, Verb: "PATCH", Count: 2},
			{Minute: 28, Verb: "POST", Count: 1}, {Minute: 30, Verb: "PATCH", Count: 8}, {Minute: 30, Verb: "PATCH", Count: 8},
			{Minute: 36, Verb: "PATCH", Count: 9}, {Minute: 36, Verb: "PATCH", Count: 9},
		})
	})
}

func TestRepetitionDuringTheFinalCountIsNotLost(t *testing.T) {
	withAnswers(t, nil, func(r *rig) {
		r.repeat("p", 3)
		r.server.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			time.Sleep(2 * time.Second)
			return serve()
		})
		time.Sleep(12*time.Minute + time.Second)
		r.repeat("p", 1)

		time.Sleep(time.Hour)

		r.wantSent([]sentEvent{created, countedTwice, {Minute: 12, Verb: "PATCH", Count: 3}, {Minute: 18, Verb: "PATCH", Count: 4}})
	})
}

func TestEventsThatDifferAreNoSeries(t *testing.T) {
	withAnswers(t, nil, func(r *rig) {
		r.repeat("p", 1)
		for _, e := range []struct{ controller, eventtype, reason, action string }{
			{controller: "db", eventtype: "Normal", reason: "R", action: "Act"},
			{controller: "web", eventtype: "Warning", reason: "R", action: "Act"},
			{controller: "web", eventtype: "Normal", reason: "Other", action: "Act"},
			{controller: "web", eventtype: "Normal", reason: "R", action: "Other"},
		} {
			r.GetEventRecorder(e.controller).Eventf(pod("p"), nil, e.eventtype, e.reason, e.action, "m")
		}

		r.stop()

		r.wantSent(slices.Repeat([]sentEvent{created}, 5))
	})
}

func TestOnlyLostEventsAreLoggedAsErrors(t *testing.T) {
	terminating := servertest.Failure(403, "Forbidden", "")
	terminating.ErrStatus.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}}

	for name, c := range map[string]struct {
		answer     error
		wantLogged int
	}{
		"stored":                   {wantLogged: 0},
		"the namespace terminates": {answer: terminating, wantLogged: 0},
		"stored before":            {answer: servertest.Failure(409, "AlreadyExists", ""), wantLogged: 0},
		"forbidden":                {answer: servertest.Failure(403, "Forbidden", ""), wantLogged: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withAnswers(t, []error{errUnreachable, errUnreachable, c.answer}, func(r *rig) {
				r.repeat("p", 1)

				time.Sleep(time.Minute)

				r.wantLogged("will retry", 1)
				r.wantLogged(`"event"="a/p.`, c.wantLogged)
				if took := r.server.Requests()[2].At.Sub(r.began); took < 20*time.Second || took > 25*time.Second {
					r.t.Errorf("the third try came after %s, want pauses of 10 to 12.5 s", took)
				}
			})
		})
	}
}

func TestOverflowIsLoggedAtItsBeginningAndItsEnd(t *testing.T) {
	withAnswers(t, nil, func(r *rig) {
		// The overflow begins at 10,000 waiting events, and ends below half of that.
		for n, step := range []struct{ waiting, reports int }{
			{waiting: 10_000, reports: 0},
			{waiting: 10_000, reports: 0},
			{waiting: 5000, reports: 0},
			{waiting: 4999, reports: 1},
			{reports: 1},
		} {
			r.series.mu.Lock()
			r.series.pending = step.waiting
			r.series.mu.Unlock()
			r.repeat(fmt.Sprint(n), 1)
			r.wantLogged("dropping new events", 1)
			r.wantLogged("Dropped events", step.reports)
		}
		r.wantLogged(`"count"=2`, 1)
	})
}

func TestEveryEventIsLogged(t *testing.T) {
	withAnswers(t, nil, func(r *rig) {
		both := func(eventtype string) {
			r.GetEventRecorder("web").Eventf(pod("p"), &metav1.PartialObjectMetadata{}, eventtype, "R", "Act", "to %d", 3)
			r.GetEventRecorderFor("web").Eventf(&corev1.ObjectReference{Kind: "Node", Name: "n"}, eventtype, "R", "to %d", 3)
		}
		r.repeat("without a related object", 1)
		both(corev1.EventTypeWarning)
		r.wantLogged(`"level"=1 "msg"="to 3" "type"="Warning" "object"="a/p" "kind"="Pod" "reason"="R" "action"="Act"`, 1)
		r.wantLogged(`"level"=1 "msg"="to 3" "type"="Warning" "object"="n" "kind"="Node" "reason"="R"`, 1)
		r.wantLogged("without its related object", 1)
		both("Strange")
		r.wantLogged(`must be Normal or Warning" "reason"="R" "note"="to 3"`, 2)
		r.stop()
		both(corev1.EventTypeNormal)
		r.wantLogged("after shutdown", 2)
	})
}

// The first request fails, so that the event is encoded again after the caller has changed its arguments.
func TestEventKeepsCopiesOfItsArguments(t *testing.T) {
	for _, core := range []bool{false, true} {
		t.Run(fmt.Sprintf("core=%t", core), func(t *testing.T) {
			withAnswers(t, []error{errUnreachable}, func(r *rig) {
				node, annotations := &corev1.ObjectReference{Kind: "Node", Name: "n"}, map[string]string{"k": "v"}
				if core {
					r.GetEventRecorderFor("web").AnnotatedEventf(node, annotations, corev1.EventTypeNormal, "R", "%d%%", 3)
				} else {
					r.GetEventRecorder("web").AnnotatedEventf(node, node, annotations, corev1.EventTypeNormal, "R", "Act", "%d%%", 3)
				}
				node.Name, annotations["k"] = "changed", "changed"
				time.Sleep(time.Minute)
				body := string(r.server.Requests()[1].Body)

				for _, want := range []string{`"annotations":{"k":"v"}`, `"3%"`, `"namespace":"default"`, `"name":"n.`, `"reason":"R"`} {
					if !strings.Contains(body, want) || strings.Contains(body, "changed") {
						r.t.Errorf("want %s and no change in %s", want, body)
					}
				}
			})
		})
	}
}

func TestPartOfAKindIsCompleted(t *testing.T) {
	for name, part := range map[string]metav1.TypeMeta{
		"only the kind":       {Kind: "Pod"},
		"only the apiVersion": {APIVersion: "v1"},
	} {
		t.Run(name, func(t *testing.T) {
			withAnswers(t, nil, func(r *rig) {
				r.GetEventRecorder("web").Eventf(&corev1.Pod{TypeMeta: part}, nil, corev1.EventTypeNormal, "R", "Act", "m")

				r.stop()

				if got := fmt.Sprint(sent(r.t, r.server, 0)["regarding"]); got != "map[apiVersion:v1 kind:Pod]" {
					r.t.Errorf("%v: the event is about %s, want a v1 Pod", part, got)
				}
			})
		})
	}
}

func TestEarlierOutageDoesNotPreventTheFlush(t *testing.T) {
	withAnswers(t, slices.Repeat([]error{errUnreachable}, maxTries), func(r *rig) {
		r.GetEventRecorderFor("web").Event(pod("lost"), corev1.EventTypeNormal, "R", "m")
		time.Sleep(time.Hour)
		r.GetEventRecorderFor("web").Event(pod("last"), corev1.EventTypeNormal, "R", "m")
		r.stop()
		if got := storedEvents(r.t, r.server, true); len(got) != 1 || !strings.Contains(got[0], `"last"`) {
			r.t.Errorf("got %s, want the last event", got)
		}
	})
}
