// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
)

// secondsOfRequests waits, and returns when the requests with a prefix have arrived meanwhile.
func (r *rig) secondsOfRequests(prefix string, wait time.Duration) (all []float64) {
	synctest.Wait()
	r.Forget()
	begun := time.Now()
	time.Sleep(wait) // virtual time
	synctest.Wait()
	for _, req := range r.Requests() {
		if strings.HasPrefix(req.String(), prefix) {
			all = append(all, req.At.Sub(begun).Seconds())
		}
	}
	return all
}

func TestFailedSyncIsRetriedWithGrowingPauses(t *testing.T) {
	withRig(t, func(r *rig) {
		k := r.stepped(options)
		k.step()
		go k.run(r.Context())
		synctest.Wait()
		// Only the first is logged: the others mean that another replica was quicker.
		for _, reason := range []metav1.StatusReason{metav1.StatusReasonInvalid, metav1.StatusReasonConflict, metav1.StatusReasonAlreadyExists} {
			r.Refuse("secrets", servertest.Failure(http.StatusConflict, reason, "no"))
			equal(r, r.secondsOfRequests("GET secrets", 35*time.Second), []float64{10, 11, 13, 17, 25, 35})
			r.Refuse("secrets", nil)
			equal(r, r.secondsOfRequests("GET secrets", 10*time.Second), []float64{10})
			equal(r, k.logged("cannot be kept up to date"), []int{6})
		}
	})
}

func TestFailedWatchIsReportedOnceAndRetried(t *testing.T) {
	for code, pause := range map[int]time.Duration{http.StatusForbidden: 10 * time.Minute, http.StatusInternalServerError: 10 * time.Second} {
		withRig(t, func(r *rig) {
			k := r.stepped(options)
			r.Refuse(configurations, servertest.Failure(code, "", "no"))
			go k.follow(r.Context(), k.targets[0], nil)
			equal(r, r.secondsOfRequests(servertest.Watch, 2*pause), []float64{pause.Seconds(), 2 * pause.Seconds()})
			equal(r, r.Requests()[0].Query.Get("fieldSelector"), "metadata.name=checks")
			equal(r, k.logged("the role needs the verb watch"), []int{1})
		})
	}
}

func TestStartGivesUpAfterTwoMinutesOrAtTheStop(t *testing.T) {
	for stop, want := range map[time.Duration]time.Duration{time.Hour: 121 * time.Second, time.Millisecond: time.Millisecond} {
		withRig(t, func(r *rig) {
			r.Refuse("secrets", forbidden)
			k, begun := r.stepped(options), time.Now()
			ctx, cancel := context.WithTimeout(r.Context(), stop)
			defer cancel()
			equal(r, (&renewingServer{keeper: k.keeper}).Start(ctx) == nil, stop == want)
			equal(r, time.Since(begun), want)
			equal(r, k.logged("cannot be kept up to date"), []int{r.Count("GET secrets")})
		})
	}
}

func TestRequestsThatTheStopCancelsAreNotLogged(t *testing.T) {
	withRig(t, func(r *rig) {
		k := r.stepped(options)
		ctx, cancel := context.WithCancel(r.Context())
		r.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
			cancel()
			return nil, ctx.Err()
		})
		equal(r, errors.Is(k.prepare(ctx), context.Canceled), true)
		k.run(ctx)
		equal(r, k.logged("canceled"), []int{0})
	})
}
