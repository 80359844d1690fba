// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/webhook"
)

// Each replica of an operator runs a keeper, which maintains the certificate in a Secret and its CA
// in the webhook's caBundle. These tests run replicas against a fake API server, in virtual time.
// requireTrustedFor lets time pass, checks that the caBundle verifies every replica throughout, and
// counts the different certificates. With baseOptions, a renewal is due about every 13 minutes.

// Three replicas agree on each certificate, and stay trusted through two renewals, although
// responses are delayed and lost at random. The subtest's name has the seed.
func TestRenewalsWithSlowAndFailingRequests(t *testing.T) {
	seeds := map[string]uint64{"seed=0": 0, "seed=1": 1, "seed=2": 2}
	if testing.Short() {
		seeds = map[string]uint64{"seed=0": 0}
	}
	runCases(t, seeds, func(t *testing.T, f *fixture, seed uint64) {
		f.delayAndLoseResponses(seed)

		requireNoError(t, f.startReplicas(baseOptions, baseOptions, baseOptions))

		certsServed := f.requireTrustedFor(time.Minute)
		expect.Equal(t, "certificates in the first minute", certsServed, 1)
		certsServed = f.requireTrustedFor(35 * time.Minute)
		expect.Equal(t, "certificates over two renewals", certsServed, 3)
		expect.Equal(t, "CAs at the end", len(unexpired(f.caBundle(), time.Now())), 1)
	})
}

// delayAndLoseResponses delays each response by up to 3 seconds, so that it may be outdated when it
// arrives. One in 20 is lost after the server has handled the request.
func (f *fixture) delayAndLoseResponses(seed uint64) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	f.server.Intercept(func(_ *servertest.Request, serve serveFunc) (*http.Response, error) {
		mu.Lock()
		delay := time.Duration(random.IntN(3000)) * time.Millisecond
		lost := random.IntN(20) == 0
		mu.Unlock()

		response, err := serve()
		time.Sleep(delay)
		if lost {
			return nil, errors.New("the response was lost")
		}
		return response, err
	})
}

// An early renewal does not interrupt the webhooks either, and ends the trust in the old
// certificate.
func TestRenewalBeforeItsTime(t *testing.T) {
	withExtraHost := baseOptions
	withExtraHost.Hosts = []string{"127.0.0.1"}
	tests := map[string]func(f *fixture){
		"deleted Secret": (*fixture).deleteSecret,
		"damaged Secret": (*fixture).damageSecret,
		"another host":   func(f *fixture) { requireNoError(f.t, f.startReplicas(withExtraHost)) },
	}
	runCases(t, tests, func(t *testing.T, f *fixture, causeRenewal func(*fixture)) {
		requireNoError(t, f.startReplicas(baseOptions, baseOptions))
		oldCert := f.replicas[0].served.Load()

		causeRenewal(f)

		certsServed := f.requireTrustedFor(5 * time.Minute)
		expect.Equal(t, "certificates served", certsServed, 2)
		if verifyCert(oldCert, f.caBundle()) == nil {
			t.Error("the old certificate is still trusted, want its CA removed")
		}
	})
}

// A replica starts without the webhook configuration, and adds the CA whenever one appears.
func TestConfigurationThatComesLateOrIsReplaced(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.server.Remove(validatingConfigs, "", "checks")
		requireNoError(t, f.startReplicas(baseOptions))

		for _, step := range []string{"created", "replaced"} {
			f.setCABundle(nil) // writes the whole configuration
			time.Sleep(baseOptions.interval() + time.Second)

			f.server.Forget() // count requests from here on
			f.requireTrustedFor(time.Minute)
			writes := len(f.server.Requests()) - f.server.Count(http.MethodGet)
			expect.Equal(t, step+": writes once the CA is in place", writes, 0)
		}
	})
}

// A keeper never takes over the Secret of another issuer, such as cert-manager. Given a Secret of
// its own, it keeps the other CA trusted for now, because old replicas still need it.
func TestMoveFromAnotherIssuer(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		theirCert, err := issue([]string{serviceHost}, time.Now(), time.Hour)
		requireNoError(t, err)
		f.setCABundle(bundle(theirCert.ca))
		f.putForeignSecret(map[string][]byte{"tls.crt": theirCert.chainPEM})

		err = f.startReplicas(baseOptions)
		expect.ErrorIs(t, "start with their Secret", err, errForeignSecret)
		expect.Equal(t, "updates of their Secret", f.server.Count(updateSecret), 0)

		f.replicas = nil // the failed replica serves nothing
		withOwnSecret := baseOptions
		withOwnSecret.Secret = "own"
		requireNoError(t, f.startReplicas(withOwnSecret))
		f.requireTrustedFor(time.Minute)
		expect.ErrorIs(t, "verify their certificate", verifyCert(theirCert, f.caBundle()), nil)
	})
}

// Without access to the webhook configuration, no new CA can be published.
func TestRefusedConfiguration(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		requireNoError(t, f.startReplicas(baseOptions))
		f.server.Refuse(validatingConfigs, errForbidden)

		// A running replica keeps its certificate, although a renewal becomes due.
		certsServed := f.requireTrustedFor(17 * time.Minute)
		expect.Equal(t, "certificates served", certsServed, 1)

		// A new manager fails before it starts its controllers.
		mgr := f.newManagerWithWebhooks()
		controller := manager.RunnableFunc(func(context.Context) error {
			return errors.New("a controller ran before the webhooks were trusted")
		})
		requireNoError(t, mgr.Add(controller))
		err := mgr.Start(t.Context())
		if !apierrors.IsForbidden(err) {
			t.Fatalf("Start: got error %v, want Forbidden", err)
		}
		expect.Contains(t, "error of Start", err.Error(), "get ValidatingWebhookConfiguration checks")
	})
}

func (f *fixture) newManagerWithWebhooks() manager.Manager {
	server, err := NewServer(f.server.Config(), webhook.Options{}, baseOptions)
	requireNoError(f.t, err)
	opts := manager.Options{WebhookServer: server}
	opts.Metrics.BindAddress = "0" // no metrics server
	mgr, err := manager.New(f.server.Config(), opts)
	requireNoError(f.t, err)
	mgr.GetWebhookServer() // a manager runs the server only once it has been asked for it
	return mgr
}
