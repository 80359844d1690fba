// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The API server can call a replica if the webhook's caBundle verifies the certificate that the
// replica serves. These tests check that a replica is ready only then, and that it stays callable.
// They use a fake API server in virtual time. requireTrustedFor lets time pass while it checks.

// renewalDue is a remaining validity of less than a third of baseOptions.Lifetime.
const renewalDue = 6 * time.Minute

// A replica starts without delay whenever it can find or issue a certificate that works.
func TestReplicaIsReadyAtOnceAndCanBeCalled(t *testing.T) {
	tests := map[string]func(f *fixture){
		"the next certificate is not valid yet": func(f *fixture) {
			current := f.certValidBetween(serviceHost, -240*day, 120*day)
			next := f.certValidBetween(serviceHost, time.Hour, year)
			f.installRenewal(current, next)
		},
		"the certificate is not valid yet": func(f *fixture) {
			f.installCert(f.certValidBetween(serviceHost, time.Hour, year))
		},
		"another host": func(f *fixture) {
			f.installCert(f.certValidBetween(otherHost, -time.Hour, day))
		},
		"another host during a renewal": func(f *fixture) {
			current := f.certValidBetween(otherHost, -time.Hour, day)
			next := f.certValidBetween(otherHost, -time.Hour, day)
			f.installRenewal(current, next)
		},
		"renewal is due, the Secret is read-only": func(f *fixture) {
			f.installCert(f.certValidBetween(serviceHost, -270*day, renewalDue))
			f.forbid(updateSecret)
		},
		"renewal is due, the Secret is read-only, the CA was wiped": func(f *fixture) {
			f.installCert(f.certValidBetween(serviceHost, -270*day, renewalDue))
			f.setCABundle(nil)
			f.forbid(updateSecret)
		},
		"renewal is due, the configuration is read-only": func(f *fixture) {
			f.installCert(f.certValidBetween(serviceHost, -270*day, renewalDue))
			f.forbid(patchCABundle)
		},
		"only the next certificate is valid, the Secret is read-only": func(f *fixture) {
			expired := f.certValidBetween(serviceHost, -day, -time.Hour)
			next := f.certValidBetween(serviceHost, -time.Hour, day)
			f.installRenewal(expired, next)
			f.forbid(updateSecret)
		},
	}
	runCases(t, tests, func(t *testing.T, f *fixture, setUp func(*fixture)) {
		setUp(f)
		start := time.Now()

		requireNoError(t, f.startReplicas(baseOptions))

		if waited := time.Since(start); waited > time.Second {
			t.Errorf("ready after %s, want at most 1s", waited)
		}
		f.requireTrustedNow()
		f.requireTrustedFor(5 * time.Minute)
	})
}

func TestReplicaThatCannotBeCalledIsNotReady(t *testing.T) {
	tests := map[string]func(f *fixture){
		"another host, the Secret is read-only": func(f *fixture) {
			f.installCert(f.validCert(otherHost))
			f.forbid(updateSecret)
		},
		"no Secret can be created": func(f *fixture) { f.forbid(createSecret) },
		"no CA can be written":     func(f *fixture) { f.forbid(patchCABundle) },
	}
	runCases(t, tests, func(t *testing.T, f *fixture, setUp func(*fixture)) {
		setUp(f)

		err := f.startReplicas(baseOptions)

		if !apierrors.IsForbidden(err) {
			t.Errorf("got error %v, want Forbidden", err)
		}
	})
}

func TestRenewalFollowsWhenTheSecretCanBeWritten(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.installCert(f.certValidBetween(serviceHost, -9*time.Hour, renewalDue))
		f.forbid(updateSecret)
		requireNoError(t, f.startReplicas(baseOptions))

		certsServed := f.requireTrustedFor(2 * time.Minute)
		expect.Equal(t, "certificates while the Secret is read-only", certsServed, 1)

		f.stopForbidding()
		certsServed = f.requireTrustedFor(3 * time.Minute)
		expect.Equal(t, "certificates once it is writable", certsServed, 2)
	})
}

// A replica does not switch to a new certificate from the Secret if calls would then fail.
func TestRunningReplicaKeepsACertificateThatWorks(t *testing.T) {
	tests := map[string]func(f *fixture){
		"the new one is not valid yet": func(f *fixture) {
			early := f.certValidBetween(serviceHost, time.Hour, 2*time.Hour)
			bothCAs := slices.Concat(f.caBundle(), early.ca)
			f.putOwnSecret(map[string][]byte{"tls.crt": early.chain, "tls.key": early.key, "ca.crt": bothCAs})
		},
		"the CA of the new one cannot be published": func(f *fixture) {
			f.forbid(patchCABundle)
			other := f.validCert(serviceHost)
			f.putOwnSecret(map[string][]byte{"tls.crt": other.chain, "tls.key": other.key, "ca.crt": other.ca})
		},
	}
	runCases(t, tests, func(t *testing.T, f *fixture, replaceCert func(*fixture)) {
		requireNoError(t, f.startReplicas(baseOptions))

		replaceCert(f)

		f.requireTrustedFor(3 * time.Minute)
	})
}

// A GitOps tool may clear the caBundle. A watch notices that at once, or else the periodic sync
// does.
func TestWipedCAIsWrittenAgain(t *testing.T) {
	failNextRequest := func(f *fixture) {
		f.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
			f.server.Intercept(nil)
			return nil, errors.New("connection lost")
		})
	}
	endWatch := func(f *fixture) { f.server.Cut(validatingConfigs) }
	stallWatch := func(f *fixture) { f.server.Hold(validatingConfigs) }
	forbidWatch := func(f *fixture) {
		f.forbid(servertest.Watch)
		endWatch(f)
	}
	type testCase struct {
		disturb    func(*fixture)
		wantWithin time.Duration
	}
	tests := map[string]testCase{
		"at once":                    {disturb: func(*fixture) {}, wantWithin: 0},
		"after the watch has ended":  {disturb: endWatch, wantWithin: time.Second},
		"after a failed request":     {disturb: failNextRequest, wantWithin: time.Second},
		"with a watch that hangs":    {disturb: stallWatch, wantWithin: baseOptions.interval()},
		"without the right to watch": {disturb: forbidWatch, wantWithin: baseOptions.interval()},
	}
	runCases(t, tests, func(t *testing.T, f *fixture, tc testCase) {
		requireNoError(t, f.startReplicas(baseOptions))
		time.Sleep(21 * time.Second) // just after a periodic sync, so the next is 9 seconds away
		synctest.Wait()
		tc.disturb(f)
		synctest.Wait()

		f.setCABundle(nil)
		time.Sleep(tc.wantWithin)

		f.requireTrustedNow()
	})
}
