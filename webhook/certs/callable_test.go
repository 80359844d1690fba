// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/keyutil"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/webhook"
)

var forbidden = servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "no")

// dueRest is less than a third of the Lifetime in options, so a certificate that ends then is due for renewal.
const dueRest = 6 * time.Minute

// stored is a certificate that another replica has written.
type stored struct{ chain, key, ca []byte }

// made returns a certificate that is valid from and until these offsets from now.
func (r *rig) made(name string, from, until time.Duration) stored {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	r.must(err)
	sign := func(template, parent *x509.Certificate) *x509.Certificate {
		template.NotBefore, template.NotAfter = time.Now().Add(from), time.Now().Add(until)
		der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), key)
		r.must(err)
		signed, err := x509.ParseCertificate(der)
		r.must(err)
		return signed
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: rand.Text()}, IsCA: true, BasicConstraintsValid: true}
	ca := sign(template, template)
	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(key)
	r.must(err)
	return stored{bundle(sign(&x509.Certificate{DNSNames: []string{name}}, ca), ca), keyPEM, bundle(ca)}
}

// store writes the Secret and publishes its CAs.
func (r *rig) store(current, next stored) {
	cas := slices.Concat(current.ca, next.ca)
	r.putSecret(map[string]string{ownedMark: "true"}, map[string][]byte{
		"tls.crt": current.chain, "tls.key": current.key, "next.crt": next.chain, "next.key": next.key, "ca.crt": cas})
	r.configure(cas)
}

// refuse fails the requests with one of the verbs.
func (r *rig) refuse(verbs ...string) {
	r.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if slices.Contains(verbs, req.Verb) {
			return nil, forbidden
		}
		return serve()
	})
}

// shiftDate gives all responses a Date header that is so far ahead of the local clock.
func (r *rig) shiftDate(ahead time.Duration) {
	r.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		response, err := serve()
		if err == nil {
			response.Header.Set("Date", time.Now().Add(ahead).UTC().Format(http.TimeFormat))
		}
		return response, err
	})
}

// callNow checks that an API server which knows the configuration trusts every replica.
func (r *rig) callNow() {
	r.Helper()
	synctest.Wait()
	for _, k := range r.replicas {
		r.must(verify(k.served.Load(), r.published()))
	}
}

// each runs a test for each named case.
func each[C any](t *testing.T, cases map[string]C, test func(r *rig, c C)) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) { withRig(t, func(r *rig) { test(r, c) }) })
	}
}

func TestReplicaIsReadyAtOnceAndCanBeCalled(t *testing.T) {
	const hour, day = time.Hour, 24 * time.Hour
	each(t, map[string]func(r *rig){
		"the next certificate is not valid yet": func(r *rig) { r.store(r.made(host, -240*day, 120*day), r.made(host, hour, 365*day)) },
		"the certificate is not valid yet":      func(r *rig) { r.store(r.made(host, hour, 365*day), stored{}) },
		"another host":                          func(r *rig) { r.store(r.made("old.ops.svc", -hour, day), stored{}) },
		"another host during a renewal":         func(r *rig) { r.store(r.made("old.ops.svc", -hour, day), r.made("old.ops.svc", -hour, day)) },
		"renewal is due, the Secret is read-only": func(r *rig) {
			r.store(r.made(host, -270*day, dueRest), stored{})
			r.refuse(http.MethodPut)
		},
		"renewal is due, the Secret is read-only, the CA was wiped": func(r *rig) {
			r.store(r.made(host, -270*day, dueRest), stored{})
			r.configure(nil)
			r.refuse(http.MethodPut)
		},
		"renewal is due, the configuration is read-only": func(r *rig) {
			r.store(r.made(host, -270*day, dueRest), stored{})
			r.refuse(http.MethodPatch)
		},
		"only the next certificate is valid, the Secret is read-only": func(r *rig) {
			r.store(r.made(host, -day, -hour), r.made(host, -hour, day))
			r.refuse(http.MethodPut)
		},
	}, func(r *rig, prepare func(r *rig)) {
		prepare(r)
		began := time.Now()
		r.must(r.start(options))
		if waited := time.Since(began); waited > time.Second {
			r.Errorf("ready after %s", waited)
		}
		r.callNow()
		r.call(5 * time.Minute)
	})
}

func TestReplicaThatCannotBeCalledIsNotReady(t *testing.T) {
	each(t, map[string]func(r *rig){
		"another host, the Secret is read-only": func(r *rig) {
			r.store(r.made("old.ops.svc", -time.Hour, time.Hour), stored{})
			r.refuse(http.MethodPut)
		},
		"no Secret can be created": func(r *rig) { r.refuse(http.MethodPost) },
		"no CA can be written":     func(r *rig) { r.refuse(http.MethodPatch) },
	}, func(r *rig, prepare func(r *rig)) {
		prepare(r)
		if err := r.start(options); !apierrors.IsForbidden(err) {
			r.Errorf("got %v, want the refusal", err)
		}
	})
}

func TestRenewalFollowsWhenTheSecretCanBeWritten(t *testing.T) {
	withRig(t, func(r *rig) {
		r.store(r.made(host, -9*time.Hour, dueRest), stored{})
		r.refuse(http.MethodPut)
		r.must(r.start(options))
		before := r.call(2 * time.Minute)
		r.Intercept(nil)
		if after := r.call(3 * time.Minute); before != 1 || after != 2 {
			r.Errorf("%d certificates while the Secret was read-only and %d afterwards, want 1 and 2", before, after)
		}
	})
}

func TestReplicaWithAWrongClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	each(t, map[string]time.Duration{"two hours ahead": 2 * time.Hour, "years ahead": 3 * year, "years behind": -3 * year}, func(r *rig, ahead time.Duration) {
		r.shiftDate(-ahead)
		r.must(r.start(options))
		seen := map[string]bool{}
		for range 20 {
			synctest.Wait()
			roots, served := x509.NewCertPool(), r.replicas[0].served.Load()
			roots.AppendCertsFromPEM(r.published())
			_, err := served.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: time.Now().Add(-ahead)})
			r.must(err)
			seen[string(served.chainPEM)] = true
			time.Sleep(time.Minute) // virtual time
		}
		if len(seen) != 2 {
			r.Errorf("%d certificates in one lifetime, want 2", len(seen))
		}
	})
}

// A proxy can set the Date header from a clock of its own. Here the local clock is that of the API server.
func TestDateHeaderThatIsAhead(t *testing.T) {
	each(t, map[string]time.Duration{"two hours": 2 * time.Hour, "years": 3 * 365 * 24 * time.Hour}, func(r *rig, ahead time.Duration) {
		r.shiftDate(ahead)
		r.must(r.start(options, options))
		r.callNow()
		if seen := r.call(options.Lifetime); seen != 2 {
			r.Errorf("%d certificates in one lifetime, want 2", seen)
		}
	})
	withRig(t, func(r *rig) {
		r.shiftDate(math.MaxInt64)
		if err := r.start(options); err == nil || !strings.Contains(err.Error(), "check the clocks") {
			r.Errorf("centuries ahead: got %v, want an error about the clocks", err)
		}
	})
}

func TestRunningReplicaKeepsACertificateThatWorks(t *testing.T) {
	each(t, map[string]func(r *rig){
		"the new one is not valid yet": func(r *rig) {
			early := r.made(host, time.Hour, 2*time.Hour)
			r.putSecret(map[string]string{ownedMark: "true"}, map[string][]byte{"tls.crt": early.chain, "tls.key": early.key, "ca.crt": slices.Concat(r.published(), early.ca)})
		},
		"the CA of the new one cannot be published": func(r *rig) {
			r.refuse(http.MethodPatch)
			other := r.made(host, -time.Hour, time.Hour)
			r.putSecret(map[string]string{ownedMark: "true"}, map[string][]byte{"tls.crt": other.chain, "tls.key": other.key, "ca.crt": other.ca})
		},
	}, func(r *rig, change func(r *rig)) {
		r.must(r.start(options))
		change(r)
		r.call(3 * time.Minute)
	})
}

func TestWipedCAIsWrittenAgain(t *testing.T) {
	type wipe struct {
		before func(r *rig)
		limit  time.Duration
	}
	each(t, map[string]wipe{
		"at once":                   {func(*rig) {}, 0},
		"after the watch has ended": {func(r *rig) { r.Cut(configurations) }, time.Second},
		"after a failed request": {func(r *rig) {
			r.Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
				r.Intercept(nil)
				return nil, errors.New("connection lost")
			})
		}, time.Second},
		"with a watch that hangs":    {func(r *rig) { r.Hold(configurations) }, options.interval()},
		"without the right to watch": {func(r *rig) { r.refuse(servertest.Watch); r.Cut(configurations) }, options.interval()},
	}, func(r *rig, c wipe) {
		r.must(r.start(options))
		time.Sleep(21 * time.Second) // virtual time
		synctest.Wait()
		c.before(r)
		synctest.Wait()
		r.configure(nil)
		time.Sleep(c.limit)
		r.callNow()
	})
}

// Another program, such as cert-manager's injector, can answer each write with its own.
func TestRequestsAreLimited(t *testing.T) {
	withRig(t, func(r *rig) {
		r.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			response, err := serve()
			if req.Verb == http.MethodPatch {
				r.configure(nil)
			}
			return response, err
		})
		r.must(r.start(options))
		time.Sleep(time.Minute) // virtual time
		if patches := r.Count("PATCH"); patches > 75 {
			r.Errorf("%d patches in a minute", patches)
		}
	})
	withRig(t, func(r *rig) {
		r.refuse(servertest.Watch)
		r.must(r.start(options))
		time.Sleep(time.Minute) // virtual time
		if watches := r.Count(servertest.Watch); watches > 1 {
			r.Errorf("%d refused watches in a minute", watches)
		}
	})
}

func TestServerIsStartedAgain(t *testing.T) {
	withRig(t, func(r *rig) {
		// Start prepares the certificate, and then fails before it listens.
		server, err := NewServer(r.Config(), webhook.Options{CertDir: r.TempDir(), ClientCAName: "absent.crt"}, options)
		r.must(err)
		for range 2 {
			r.configure(nil)
			if err := server.Start(r.Context()); !os.IsNotExist(err) || len(r.published()) == 0 {
				r.Fatalf("Start returned %v, and published %q", err, r.published())
			}
			limit, cancel := context.WithTimeout(r.Context(), time.Second)
			if server.(*renewingServer).WaitForConversions(limit) {
				r.Error("the next manager would not wait for the CA")
			}
			cancel()
		}
	})
}
