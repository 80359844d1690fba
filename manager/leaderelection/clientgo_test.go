// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	clientgo "k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// These tests run our leader election and client-go's against the same scripted server, on a fake
// clock, and compare their behavior.

const (
	ms                        = time.Millisecond
	leaseNamespace, leaseName = "n", "x"
	// runTime is when a candidate is stopped. The offset keeps that apart from any request.
	runTime = time.Minute + 500*time.Microsecond
)

var defaultTiming = leaderelection.Timing{
	LeaseDuration: 15 * time.Second,
	RenewDeadline: 10 * time.Second,
	RetryPeriod:   2 * time.Second,
}

// answer is how the server treats one request.
type answer struct {
	delay       time.Duration
	errorStatus int  // if not 0, sent instead of the response
	applyFirst  bool // the request takes effect before the delay, even if it then fails
}

var (
	immediate = answer{}
	hang      = answer{delay: time.Hour}
)

// scenario is what happens to one candidate during runTime.
type scenario struct {
	existingLease  *coordinationv1.LeaseSpec
	configTimeout  time.Duration // of the program's rest.Config
	answers        []answer      // to the requests after the first two, which acquire the lease
	releaseAnswers []answer      // if not nil, the candidate releases the lease when it stops
}

// outcome is the observed behavior of a candidate. All times count from its start.
type outcome struct {
	requests  []string // time, verb and query
	electedAt time.Duration
	endedAt   time.Duration
	expiredAt time.Duration // when the lease first ran out, judging by the successful responses
	released  bool
	events    int
}

// Wherever client-go keeps its lease, we send the same requests at the same times.
func TestSameAsClientGo(t *testing.T) {
	serverError := answer{errorStatus: http.StatusInternalServerError}
	conflict := answer{errorStatus: http.StatusConflict}
	// Requests time out after 5 s, and a renewal with all its retries after 10 s.
	scenarios := map[string]scenario{
		"no failure":                  {},
		"a slow renewal, then a hang": {answers: []answer{immediate, {delay: 1200 * ms}, hang}},
		"a hang, then slow answers":   {answers: []answer{immediate, hang, {delay: 2400 * ms}, {delay: 2400 * ms}}},
		"always slow":                 {answers: slices.Repeat([]answer{{delay: 4500 * ms}}, 20)},
		"errors for eight seconds": {
			answers: append([]answer{immediate}, slices.Repeat([]answer{serverError}, 8)...),
		},
		"a short timeout in the config is ignored": {
			configTimeout: time.Second,
			answers:       slices.Repeat([]answer{{delay: 1500 * ms}}, 20),
		},
		"a lost answer extends the lease": {answers: []answer{
			{delay: 4 * time.Second},
			{delay: time.Hour, applyFirst: true},
			{delay: time.Second},
			{delay: 3500 * ms},
		}},
		"a holder without a duration": {existingLease: &coordinationv1.LeaseSpec{HolderIdentity: new("other")}},
		"conflicts of the release":    {releaseAnswers: slices.Repeat([]answer{{delay: 200 * ms}, conflict}, 5)},
	}
	for name, s := range scenarios {
		t.Run(name, func(t *testing.T) {
			want := s.run(t, clientGoElection)
			if want.endedAt < runTime {
				t.Fatalf("invalid scenario: client-go lost the lease after %s", want.endedAt)
			}

			got := s.run(t, ourElection)

			expect.Equal(t, "elected at", got.electedAt, want.electedAt)
			expect.Equal(t, "ended at", got.endedAt, want.endedAt)
			expect.Equal(t, "released", got.released, want.released)
			expect.Equal(t, "number of Events", got.events, want.events)
			expect.Equal(t, "requests", got.requests, want.requests)
		})
	}
}

// Under random delays and failures, our leader gives up when client-go's does or when its lease
// runs out, whichever comes first. The seeds are fixed, so a failure repeats on each run.
func TestLeadsAsLongAsClientGo(t *testing.T) {
	seeds := uint64(300)
	if testing.Short() {
		seeds = 60
	}
	var survived, gaveUp, expired int
	for seed := range seeds {
		s := randomScenario(seed)

		ours, theirs := s.run(t, ourElection), s.run(t, clientGoElection)

		wantEnd := min(theirs.endedAt, ours.expiredAt)
		if (ours.endedAt - wantEnd).Abs() > time.Microsecond { // the precision of times in a Lease
			t.Fatalf("seed %d: ended at %s, want %s\nours:      %+v\nclient-go: %+v",
				seed, ours.endedAt, wantEnd, ours, theirs)
		}
		switch ours.endedAt {
		case runTime:
			survived++
		case theirs.endedAt:
			gaveUp++
		default:
			expired++
		}
	}
	if min(survived, gaveUp, expired) == 0 {
		t.Errorf("%d leaders survived, %d gave up, %d expired: want some of each", survived, gaveUp, expired)
	}
}

// randomScenario has ten answers, each of which is quick, slow, an error or a hang.
func randomScenario(seed uint64) (s scenario) {
	random := rand.New(rand.NewPCG(seed, 4))
	// Only one failed write may take effect. With client-go, a second one could have the same
	// content as the first and cause no conflict, so the two runs would get out of step.
	applyFirstIndex := random.IntN(5)
	for i := range 10 {
		slow := time.Duration(1+random.IntN(4_999_000)) * time.Microsecond // below the 5 s timeout
		choices := []answer{
			{delay: slow / 100},
			{delay: slow},
			{delay: slow},
			{delay: slow / 4, errorStatus: http.StatusInternalServerError},
			hang,
		}
		next := choices[random.IntN(len(choices))]
		next.applyFirst = i == applyFirstIndex
		s.answers = append(s.answers, next)
	}
	return s
}

// We take over an abandoned lease after it has expired, hardly later than client-go, and without
// polling much more often.
func TestWaitsForADeadLeaderLikeClientGo(t *testing.T) {
	s := scenario{existingLease: &coordinationv1.LeaseSpec{
		HolderIdentity:       new("other"),
		LeaseDurationSeconds: new(int32(50)),
	}}

	ours, theirs := s.run(t, ourElection), s.run(t, clientGoElection)

	earliest, latest := 50*time.Second, theirs.electedAt+200*ms
	if ours.electedAt < earliest || ours.electedAt > latest {
		t.Errorf("elected after %s, want %s to %s", ours.electedAt, earliest, latest)
	}
	if got, limit := len(ours.requests), 2*len(theirs.requests); got > limit {
		t.Errorf("sent %d requests, want at most %d", got, limit)
	}
}

// electionConfig is the input that both implementations get.
type electionConfig struct {
	restConfig      *rest.Config
	recorders       *provider // collects Events
	releaseOnCancel bool
	onElected       func()
}

// ourElection campaigns, and then leads until ctx ends or the lease is lost.
func ourElection(ctx context.Context, c electionConfig) error {
	lock, err := leaderelection.NewResourceLock(c.restConfig, c.recorders, leaderelection.Options{
		LeaderElection:          true,
		LeaderElectionID:        leaseName,
		LeaderElectionNamespace: leaseNamespace,
		RenewDeadline:           defaultTiming.RenewDeadline,
	})
	if err != nil {
		return err
	}
	elector, err := leaderelection.NewElector(lock, defaultTiming, logr.Discard())
	if err != nil {
		return err
	}

	term, err := elector.Campaign(ctx)
	if err != nil {
		return err
	}
	c.onElected()
	err = elector.Hold(ctx, term)
	term.End()
	if errors.Is(err, leaderelection.ErrLost) || !c.releaseOnCancel {
		return nil
	}
	return elector.Release(context.WithoutCancel(ctx))
}

// clientGoElection is like ourElection, but uses client-go with the settings of controller-runtime.
func clientGoElection(ctx context.Context, c electionConfig) error {
	c.restConfig.Timeout = defaultTiming.RenewDeadline / 2
	leases, err := coordinationclient.NewForConfig(c.restConfig)
	if err != nil {
		return err
	}
	recorder := c.recorders.GetEventRecorderFor("me")
	clientgo.RunOrDie(logr.NewContext(ctx, logr.Discard()), clientgo.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  metav1.ObjectMeta{Namespace: leaseNamespace, Name: leaseName},
			Client:     leases,
			LockConfig: resourcelock.ResourceLockConfig{Identity: "me", EventRecorder: recorder},
		},
		LeaseDuration:   defaultTiming.LeaseDuration,
		RenewDeadline:   defaultTiming.RenewDeadline,
		RetryPeriod:     defaultTiming.RetryPeriod,
		ReleaseOnCancel: c.releaseOnCancel,
		Callbacks: clientgo.LeaderCallbacks{
			OnStartedLeading: func(context.Context) { c.onElected() },
			OnStoppedLeading: func() {},
		},
	})
	return nil
}

// run plays the scenario with one implementation, on a new server.
func (s scenario) run(t *testing.T, election func(context.Context, electionConfig) error) outcome {
	result := outcome{expiredAt: defaultTiming.LeaseDuration}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), runTime)
		defer cancel()
		server := servertest.New()
		if s.existingLease != nil {
			metadata := metav1.ObjectMeta{Namespace: leaseNamespace, Name: leaseName}
			server.Put(&coordinationv1.Lease{ObjectMeta: metadata, Spec: *s.existingLease})
		}

		s.answers = append([]answer{immediate, {delay: ms}}, s.answers...) // the acquisition
		server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			result.requests = append(result.requests, fmt.Sprint(time.Since(began), " ", r.Verb, " ", r.Query.Encode()))
			stopping := ctx.Err() != nil
			resp, err := s.nextAnswer(stopping).send(r.HTTP.Context(), serve)

			answeredInTime := err == nil && time.Since(began) < result.expiredAt
			if renewedAt := storedLease(server).Spec.RenewTime; answeredInTime && renewedAt != nil {
				result.expiredAt = renewedAt.Sub(began) + defaultTiming.LeaseDuration
			}
			return resp, err
		})

		c := electionConfig{
			restConfig:      server.Config(),
			recorders:       &provider{},
			releaseOnCancel: s.releaseAnswers != nil,
			onElected:       func() { result.electedAt = time.Since(began) },
		}
		c.restConfig.Timeout = s.configTimeout
		expect.ErrorIs(t, "election", election(ctx, c), nil)

		result.endedAt = time.Since(began)
		result.events = len(c.recorders.events)
		result.released = *storedLease(server).Spec.HolderIdentity == ""
	})
	return result
}

// nextAnswer consumes one scripted answer. After the last one, all requests succeed.
func (s *scenario) nextAnswer(stopping bool) answer {
	script := &s.answers
	if stopping {
		script = &s.releaseAnswers
	}
	if len(*script) == 0 {
		return answer{delay: ms} // without a delay, a request at the very deadline could succeed
	}
	next := (*script)[0]
	*script = (*script)[1:]
	return next
}

// send responds to a request. serve applies the request, and returns the normal response.
func (a answer) send(ctx context.Context, serve func() (*http.Response, error)) (resp *http.Response, err error) {
	if a.applyFirst {
		resp, err = serve()
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(a.delay):
	}
	switch {
	case a.errorStatus != 0:
		return nil, servertest.Failure(a.errorStatus, "", "scripted")
	case a.applyFirst:
		return resp, err
	}
	return serve()
}
