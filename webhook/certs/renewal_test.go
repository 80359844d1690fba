// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests take one keeper through issuing and renewing a certificate, sync by sync, against a
// fake API server in virtual time. mustSync returns the certificate that is served afterwards.

// After two thirds of a year, the next certificate is issued and its CA is published. A minute
// later (the lead time), that certificate is served. After another hour, the old CA is removed.
func TestDefaultScheduleOfARenewal(t *testing.T) {
	usualKeys := []string{"ca.crt", "note", "tls.crt", "tls.key"}
	keysWithNext := []string{"ca.crt", "next.crt", "next.key", "note", "tls.crt", "tls.key"}
	steps := []struct {
		name        string
		wait        time.Duration // since the previous step
		wantKeys    []string      // of the Secret
		wantCAs     int
		wantRenewed bool
	}{
		{name: "not due yet", wait: year * 2 / 3, wantKeys: usualKeys, wantCAs: 1},
		{name: "renewal begins", wait: time.Second, wantKeys: keysWithNext, wantCAs: 2},
		{name: "within the lead time", wait: time.Minute - time.Second, wantKeys: keysWithNext, wantCAs: 2},
		{name: "after the lead time", wait: time.Second, wantKeys: usualKeys, wantCAs: 2, wantRenewed: true},
		{name: "old CA stays", wait: time.Hour - time.Second, wantKeys: usualKeys, wantCAs: 2, wantRenewed: true},
		{name: "old CA is removed", wait: time.Second, wantKeys: usualKeys, wantCAs: 1, wantRenewed: true},
	}
	withFixture(t, func(t *testing.T, f *fixture) {
		opts := baseOptions
		opts.Lifetime = 0 // the default
		f.putForeignSecret(map[string][]byte{"note": []byte("an unrelated key that must survive")})
		keeper := f.newManualKeeper(opts)

		first := keeper.mustSync()
		expect.Equal(t, "lifetime", time.Until(first.Leaf.NotAfter), year)

		for _, step := range steps {
			time.Sleep(step.wait)
			keeper.mustSync()
			served := keeper.mustSync() // reads back what the first sync wrote

			data := f.secret().Data
			expect.Equal(t, step.name+": renewed", !served.Leaf.Equal(first.Leaf), step.wantRenewed)
			expect.Equal(t, step.name+": keys", slices.Sorted(maps.Keys(data)), step.wantKeys)
			expect.Equal(t, step.name+": CAs", len(unexpired(f.caBundle(), time.Now())), step.wantCAs)
			expect.Equal(t, step.name+": ca.crt", data["ca.crt"], f.caBundle())
		}
		expect.Equal(t, "logged certificates", keeper.countLogs("Using a webhook certificate"), 2)
		expect.Equal(t, "logged changes of the caBundle", keeper.countLogs("Wrote the webhook CA"), 3)
	})
}

// The lead time starts over if the webhook configuration has lost the next CA, or may have.
func TestLeadTimeCountsOnlyWhileAllObjectsHaveTheCA(t *testing.T) {
	type disturbance func(*fixture, *manualKeeper)
	tests := map[string]disturbance{
		"wiped": func(f *fixture, keeper *manualKeeper) {
			f.setCABundle(nil)
			time.Sleep(time.Second)
			keeper.mustSync()
		},
		"wiped and read-only": func(f *fixture, keeper *manualKeeper) {
			f.setCABundle(nil)
			f.forbid(patchCABundle)
			keeper.requireSyncError("patch ValidatingWebhookConfiguration checks")
			f.stopForbidding()
		},
		"unreadable": func(f *fixture, keeper *manualKeeper) {
			f.server.Refuse(validatingConfigs, errForbidden)
			keeper.requireSyncError("get ValidatingWebhookConfiguration checks")
			f.server.Refuse(validatingConfigs, nil)
		},
	}
	runCases(t, tests, func(t *testing.T, f *fixture, disturb disturbance) {
		f.installRenewal(f.validCert(serviceHost), f.validCert(serviceHost))
		keeper := f.newManualKeeper(baseOptions)
		leadTimeEnd := time.Now().Add(time.Minute)
		first := keeper.mustSync()

		disturb(f, keeper)
		time.Sleep(time.Until(leadTimeEnd))
		served := keeper.mustSync()

		expect.Equal(t, "the first certificate is still served", served.Leaf.Equal(first.Leaf), true)
	})
}

// Deleting the Secret starts an ordinary renewal, so that the webhooks are not interrupted.
func TestDeletedSecretIsCreatedWithTheServedCertificate(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		keeper := f.newManualKeeper(baseOptions)
		first := keeper.mustSync()

		f.deleteSecret()
		keeper.mustSync()

		secret := f.secret()
		expect.Equal(t, "type of the Secret", secret.Type, corev1.SecretTypeTLS)
		expect.Equal(t, "tls.crt", secret.Data["tls.crt"], first.chainPEM)
		expect.Equal(t, "there is a next.crt", len(secret.Data["next.crt"]) > 0, true)

		// Once the served certificate has expired, it is replaced instead of reused.
		time.Sleep(baseOptions.Lifetime + time.Second)
		served := keeper.mustSync()
		requireNoError(t, verifyCert(served, f.caBundle()))
	})
}

func TestDamagedCertificateGivesWayToTheNext(t *testing.T) {
	type damageFunc func(c *pemCert, other pemCert)
	tests := map[string]damageFunc{
		"wrong key": func(c *pemCert, other pemCert) { c.key = other.key },
		"no CA":     func(c *pemCert, _ pemCert) { c.chain = bytes.TrimSuffix(c.chain, c.ca) },
		"wrong CA":  func(c *pemCert, other pemCert) { c.chain = bytes.ReplaceAll(c.chain, c.ca, other.ca) },
	}
	runCases(t, tests, func(t *testing.T, f *fixture, damage damageFunc) {
		current, next := f.validCert(serviceHost), f.validCert(serviceHost)
		damage(&current, next)
		f.installRenewal(current, next)

		served := f.newManualKeeper(baseOptions).mustSync()

		expect.Equal(t, "served chain", served.chainPEM, next.chain)
	})
}

// A keeper must not overwrite another program's certificate, key or CA. Retrying would not help.
func TestSecretWithAnyForeignPartIsRefusedAtOnce(t *testing.T) {
	dataKeys := map[string]string{"certificate": "tls.crt", "key": "tls.key", "CA": "ca.crt"}
	runCases(t, dataKeys, func(t *testing.T, f *fixture, dataKey string) {
		f.putForeignSecret(map[string][]byte{dataKey: []byte("x")}) // a single byte is enough
		before := f.secret()

		err := f.newManualKeeper(baseOptions).prepare(t.Context())

		expect.ErrorIs(t, "prepare", err, errForeignSecret)
		expect.Equal(t, "reads of the Secret", f.server.Count("GET secrets"), 1)
		expect.Equal(t, "the Secret", f.secret(), before)
	})
}

// The error of a sync names the object, so that the user knows which permission is missing.
func TestFailedRequestsAreNamed(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		keeper := f.newManualKeeper(baseOptions)

		f.forbid(createSecret)
		keeper.requireSyncError("the Secret ops/cert: access denied")

		f.forbid(patchCABundle) // instead of createSecret, whose second attempt succeeds
		keeper.requireSyncError("patch ValidatingWebhookConfiguration checks: access denied")

		// An unreadable Secret does not hide the other error, and is not taken for a missing one.
		f.server.Refuse("secrets", errForbidden)
		keeper.requireSyncError("patch ValidatingWebhookConfiguration checks: access denied")
		expect.Equal(t, "attempts to create the Secret", f.server.Count(createSecret), 2)
	})
}
