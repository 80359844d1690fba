// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// scrapeExpiries returns the value of each series of the certificate expiry metric, in Unix time.
func scrapeExpiries(t *testing.T) (expiries []int64) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	expect.ErrorIs(t, "Gather", err, nil)
	for _, family := range families {
		if family.GetName() != "wherry_webhook_certificate_expiry_timestamp_seconds" {
			continue
		}
		for _, series := range family.GetMetric() {
			expiries = append(expiries, int64(series.GetGauge().GetValue()))
		}
	}
	return expiries
}

func TestExpiryFollowsTheServedCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		writeNewCertificate := func() (expiry int64) {
			pair := newKeyPair(t) // valid for 24 hours
			write(t, dir, "tls.crt", pair.cert, "tls.key", pair.key)
			return time.Now().Add(24 * time.Hour).Unix()
		}

		firstExpiry := writeNewCertificate()
		stopServer := newMemoryNetwork().run(t, &DefaultServer{Options: Options{CertDir: dir}})
		expect.Equal(t, "metric at the start", scrapeExpiries(t), []int64{firstExpiry})

		time.Sleep(time.Hour)
		renewedExpiry := writeNewCertificate()
		time.Sleep(reloadWithin)
		synctest.Wait()
		expect.Equal(t, "metric after a renewal", scrapeExpiries(t), []int64{renewedExpiry})

		requireNoError(t, stopServer())
		expect.Equal(t, "metric after the stop", scrapeExpiries(t), nil)
	})
}

// If a user's GetCertificate fails, the scrape still succeeds, and leaves the metric out.
func TestScrapeWithoutCertificate(t *testing.T) {
	tests := map[string]func(*tls.ClientHelloInfo) (*tls.Certificate, error){
		"returns an error": func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New("not issued yet")
		},
		"panics because a scrape has no TLS connection": func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New(hello.Conn.RemoteAddr().String())
		},
	}
	for name, getCertificate := range tests {
		t.Run(name, func(t *testing.T) {
			unregister := exportExpiry(":9443", getCertificate)
			defer unregister()

			expect.Equal(t, "metric", scrapeExpiries(t), nil)
		})
	}
}

// The second server cannot register its metric, and must not remove the first one's when it stops.
func TestSecondServerAtAnAddressLeavesTheMetricAlone(t *testing.T) {
	const address, expiry = ":9443", 7
	served := &tls.Certificate{
		Certificate: [][]byte{nil}, // must not be empty, although only Leaf is read
		Leaf:        &x509.Certificate{NotAfter: time.Unix(expiry, 0)},
	}
	getCertificate := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return served, nil }
	unregisterFirst := exportExpiry(address, getCertificate)
	defer unregisterFirst()

	unregisterSecond := exportExpiry(address, nil)
	unregisterSecond()

	expect.Equal(t, "metric", scrapeExpiries(t), []int64{expiry})
}
