// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/manager/metrics"
)

func wantExpiry(t *testing.T, when string, want ...int64) {
	t.Helper()
	families, err := metrics.Registry.Gather()
	var got []int64
	for _, f := range families {
		if f.GetName() == "wherry_webhook_certificate_expiry_timestamp_seconds" {
			for _, m := range f.GetMetric() {
				got = append(got, int64(m.GetGauge().GetValue()))
			}
		}
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%s: got %v and %v, want %v", when, got, err, want)
	}
}

func TestExpiryFollowsTheServedCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		issue := func() (expiry int64) {
			pair := newKeyPair(t)
			write(t, dir, "tls.crt", pair.cert, "tls.key", pair.key)
			return time.Now().Add(24 * time.Hour).Unix()
		}
		first := issue()
		stop := newMemoryNetwork().run(t, &DefaultServer{Options: Options{CertDir: dir}})
		wantExpiry(t, "at the start", first)

		time.Sleep(time.Hour)
		renewed := issue()
		time.Sleep(reloadWithin)
		synctest.Wait()
		wantExpiry(t, "after a renewal", renewed)

		err := stop()
		if err != nil {
			t.Error(err)
		}
		wantExpiry(t, "after the stop")
	})
}

func TestScrapeWithoutCertificate(t *testing.T) {
	for name, get := range map[string]func(*tls.ClientHelloInfo) (*tls.Certificate, error){
		"an error": func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errors.New("not issued yet") },
		"a function that needs the connection": func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New(hello.Conn.RemoteAddr().String())
		},
	} {
		remove := exportExpiry(":9443", get)
		wantExpiry(t, name)
		remove()
	}
}

func TestSecondServerAtAnAddressLeavesTheMetricAlone(t *testing.T) {
	served := &tls.Certificate{Certificate: [][]byte{nil}, Leaf: &x509.Certificate{NotAfter: time.Unix(7, 0)}}
	defer exportExpiry(":9443", func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return served, nil })()
	exportExpiry(":9443", nil)()
	wantExpiry(t, "after the second has stopped", 7)
}
