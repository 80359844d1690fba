// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A replica has its certificate in memory, so it must stay trusted while the Secret is unusable.
// These tests run replicas against a fake API server, in virtual time. A replica is trusted if the
// webhook's caBundle verifies its certificate. requireTrustedFor lets time pass while it checks.

// If the caBundle is cleared, the replicas restore their CA at once, and then stop writing.
func TestWipedCAIsWrittenWithoutTheSecret(t *testing.T) {
	tests := map[string]func(f *fixture){
		"unreadable": func(f *fixture) { f.server.Refuse("secrets", errForbidden) },
		"deleted, and cannot be created": func(f *fixture) {
			f.forbid(createSecret)
			f.deleteSecret()
		},
		"damaged and read-only": func(f *fixture) {
			f.forbid(updateSecret)
			f.damageSecret()
		},
		"for another host and read-only": func(f *fixture) {
			f.forbid(updateSecret)
			f.installCert(f.validCert(otherHost))
		},
		"taken by another issuer": func(f *fixture) {
			f.putForeignSecret(map[string][]byte{"tls.crt": []byte("theirs")})
		},
	}
	runCases(t, tests, func(t *testing.T, f *fixture, breakSecret func(*fixture)) {
		requireNoError(t, f.startReplicas(baseOptions, baseOptions))
		synctest.Wait()
		breakSecret(f)
		time.Sleep(time.Minute) // several syncs fail

		f.setCABundle(nil)
		f.requireTrustedNow()

		f.server.Forget() // count requests from here on
		f.requireTrustedFor(time.Minute)
		expect.Equal(t, "patches after the repair", f.server.Count(patchCABundle), 0)
	})
}

// A request for the Secret that times out must not use up the time for patching the caBundle.
func TestWipedCAIsWrittenWhileTheSecretHangs(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		requireNoError(t, f.startReplicas(baseOptions))
		f.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			ctx := req.HTTP.Context()
			if req.Resource == "secrets" {
				<-ctx.Done()
			}
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			return serve()
		})

		f.setCABundle(nil)
		time.Sleep(2*syncLimit + baseOptions.interval()) // a sync under way and the next one time out

		f.requireTrustedNow()
	})
}

// Only the Secret says which CAs other replicas need, so without it a replica just adds its own.
func TestReplicaWithoutTheSecretKeepsOtherCAs(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		requireNoError(t, f.startReplicas(baseOptions))
		f.server.Refuse("secrets", errForbidden)
		synctest.Wait()
		ownCA := f.caBundle()
		otherCA := f.validCert(serviceHost).ca

		f.setCABundle(otherCA)

		f.requireTrustedNow()
		expect.Equal(t, "caBundle", f.caBundle(), slices.Concat(otherCA, ownCA))
	})
}

// The next certificate is served only after its CA has been published for the lead time. During an
// outage, another replica may restore the caBundle without that CA, so the wait must start over.
func TestLeadTimeBeginsAgainAfterAnOutageOfTheSecret(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		current := f.validCert(serviceHost)
		next := f.certValidBetween(serviceHost, -time.Hour, 2*time.Hour)
		f.installRenewal(current, next)
		requireNoError(t, f.startReplicas(baseOptions))

		f.server.Refuse("secrets", errForbidden)
		synctest.Wait()
		f.setCABundle(current.ca)
		time.Sleep(2 * baseOptions.leadTime())
		f.server.Refuse("secrets", nil) // ends the outage

		certsServed := f.requireTrustedFor(3 * time.Minute)
		expect.Equal(t, "certificates served after the outage", certsServed, 2)
	})
}
