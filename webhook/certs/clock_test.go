// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"fmt"
	"math"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The API server's clock decides whether a certificate is valid, so a keeper takes the time from
// the Date header of responses. These tests use a fake API server, in virtual time.

// shiftDateHeader gives all responses a Date header that is ahead of the local clock by offset.
func (f *fixture) shiftDateHeader(offset time.Duration) {
	f.server.Intercept(func(_ *servertest.Request, serve serveFunc) (*http.Response, error) {
		response, err := serve()
		if err == nil {
			response.Header.Set("Date", time.Now().Add(offset).UTC().Format(http.TimeFormat))
		}
		return response, err
	})
}

// Whatever the local clock says, the certificate is valid by the API server's, and is renewed once
// in a lifetime.
func TestReplicaWithAWrongClock(t *testing.T) {
	tests := map[string]time.Duration{
		"two hours ahead": 2 * time.Hour,
		"years ahead":     3 * year,
		"years behind":    -3 * year,
	}
	runCases(t, tests, func(t *testing.T, f *fixture, localClockAhead time.Duration) {
		f.shiftDateHeader(-localClockAhead)

		requireNoError(t, f.startReplicas(baseOptions))

		certsServed := map[string]bool{}
		for range int(baseOptions.Lifetime.Minutes()) {
			synctest.Wait()
			served := f.replicas[0].served.Load()
			serverTime := time.Now().Add(-localClockAhead)
			requireNoError(t, verifyCertAt(serverTime, served, f.caBundle()))
			certsServed[string(served.chainPEM)] = true
			time.Sleep(time.Minute)
		}
		expect.Equal(t, "certificates in one lifetime", len(certsServed), 2)
	})
}

// A proxy may set the Date header from a wrong clock of its own. The certificate must then still be
// valid by the local clock, which here is also the API server's.
func TestDateHeaderThatIsAhead(t *testing.T) {
	tests := map[string]time.Duration{"two hours": 2 * time.Hour, "years": 3 * year}
	runCases(t, tests, func(t *testing.T, f *fixture, headerAhead time.Duration) {
		f.shiftDateHeader(headerAhead)

		requireNoError(t, f.startReplicas(baseOptions, baseOptions))

		f.requireTrustedNow()
		certsServed := f.requireTrustedFor(baseOptions.Lifetime)
		expect.Equal(t, "certificates in one lifetime", certsServed, 2)
	})

	t.Run("too far to issue a certificate", func(t *testing.T) {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.shiftDateHeader(math.MaxInt64) // about 292 years

			err := f.startReplicas(baseOptions)

			expect.Contains(t, "error", fmt.Sprint(err), "check the clocks")
		})
	})
}

// A 5xx response may come from a load balancer instead of the API server.
func TestDateOfAServerErrorDoesNotSetTheClock(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		keeper := f.newManualKeeper(baseOptions)
		f.shiftDateHeader(time.Hour + 59*time.Second) // the offset is truncated to whole minutes
		keeper.mustSync()
		f.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			response := servertest.Reply(http.StatusInternalServerError, metav1.Status{})
			response.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
			return response, nil
		})

		keeper.requireSyncError("get")

		expect.Equal(t, "offset of the clock", keeper.clock.offset(), time.Hour)
	})
}
