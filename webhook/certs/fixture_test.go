// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/keyutil"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	goleak.VerifyTestMain(m)
}

const (
	validatingConfigs = "validatingwebhookconfigurations"
	serviceHost       = "hooks.ops.svc" // the DNS name of the Service in baseOptions
	otherHost         = "old.ops.svc"

	day  = 24 * time.Hour
	year = 365 * day
)

// With baseOptions, a keeper syncs every 10 seconds and renews after 13m20s. It publishes a new CA
// one minute before it serves the new certificate, and removes the old CA two minutes after.
var baseOptions = Options{
	Namespace:                       "ops",
	Secret:                          "cert",
	Service:                         "hooks",
	ValidatingWebhookConfigurations: []string{"checks"},
	Lifetime:                        20 * time.Minute,
}

var errForbidden = servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "access denied")

// fixture is a fake API server with the webhook configuration of baseOptions, together with the
// replicas of the operator that the test has started.
type fixture struct {
	t        *testing.T
	server   *servertest.Server
	replicas []*keeper
}

// withFixture runs test in virtual time. At first, there is no Secret and the caBundle is empty.
func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		secrets := servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")}
		configs := servertest.Resource{
			Name:          validatingConfigs,
			Kind:          admissionv1.SchemeGroupVersion.WithKind("ValidatingWebhookConfiguration"),
			ClusterScoped: true,
		}
		f := &fixture{t: t, server: servertest.New(secrets, configs)}
		f.setCABundle(nil)
		test(t, f)
	})
}

// runCases runs a subtest with a new fixture for each case.
func runCases[Case any](t *testing.T, cases map[string]Case, test func(*testing.T, *fixture, Case)) {
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) { test(t, f, tc) })
		})
	}
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// setCABundle creates or replaces the webhook configuration. It has our webhook with the given CAs,
// and another operator's webhook, which no keeper may change.
func (f *fixture) setCABundle(cas []byte) {
	webhookFor := func(service string, cas []byte) admissionv1.ValidatingWebhook {
		return admissionv1.ValidatingWebhook{Name: service, ClientConfig: admissionv1.WebhookClientConfig{
			Service:  &admissionv1.ServiceReference{Namespace: "ops", Name: service},
			CABundle: cas,
		}}
	}
	f.server.Put(&admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "checks"},
		Webhooks:   []admissionv1.ValidatingWebhook{webhookFor("hooks", cas), webhookFor("other", []byte("theirs"))},
	})
}

// caBundle returns the CAs of our webhook, and checks that the other operator's are unchanged.
func (f *fixture) caBundle() []byte {
	f.t.Helper()
	config := &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "checks"}}
	if !f.server.Load(config) {
		f.t.Fatal("the webhook configuration does not exist")
	}
	if got := string(config.Webhooks[1].ClientConfig.CABundle); got != "theirs" {
		f.t.Fatalf("the other operator's caBundle is %q, want it unchanged", got)
	}
	return config.Webhooks[0].ClientConfig.CABundle
}

// secret returns the Secret of baseOptions. It has no data if it does not exist.
func (f *fixture) secret() *corev1.Secret {
	secret := newSecret(nil)
	f.server.Load(secret)
	return secret
}

func newSecret(data map[string][]byte) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "ops", Name: "cert"}, Data: data}
}

// putOwnSecret writes the Secret with the annotation that marks it as managed by a keeper.
func (f *fixture) putOwnSecret(data map[string][]byte) {
	secret := newSecret(data)
	secret.Annotations = map[string]string{ownedMark: "true"}
	f.server.Put(secret)
}

// putForeignSecret writes the Secret as another program would, without that annotation.
func (f *fixture) putForeignSecret(data map[string][]byte) { f.server.Put(newSecret(data)) }

func (f *fixture) damageSecret() { f.putOwnSecret(map[string][]byte{"tls.crt": []byte("garbage")}) }

func (f *fixture) deleteSecret() { f.server.Remove("secrets", "ops", "cert") }

// pemCert is a certificate as the Secret stores it. chain has the certificate followed by its CA.
type pemCert struct{ chain, key, ca []byte }

// validCert returns a certificate for host that is valid for another hour.
func (f *fixture) validCert(host string) pemCert {
	return f.certValidBetween(host, -time.Hour, time.Hour)
}

// certValidBetween returns a certificate with a new CA. from and until are offsets from now.
func (f *fixture) certValidBetween(host string, from, until time.Duration) pemCert {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	requireNoError(f.t, err)
	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(key)
	requireNoError(f.t, err)
	sign := func(template, parent *x509.Certificate) *x509.Certificate {
		template.NotBefore, template.NotAfter = time.Now().Add(from), time.Now().Add(until)
		der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), key)
		requireNoError(f.t, err)
		signed, err := x509.ParseCertificate(der)
		requireNoError(f.t, err)
		return signed
	}

	caTemplate := &x509.Certificate{Subject: pkix.Name{CommonName: rand.Text()}, IsCA: true, BasicConstraintsValid: true}
	ca := sign(caTemplate, caTemplate)
	leaf := sign(&x509.Certificate{DNSNames: []string{host}}, ca)
	return pemCert{chain: bundle(leaf, ca), key: keyPEM, ca: bundle(ca)}
}

// installCert writes a certificate to the Secret and its CA to the caBundle, as a replica would.
func (f *fixture) installCert(current pemCert) { f.installRenewal(current, pemCert{}) }

// installRenewal is like installCert, for a renewal that has issued the next certificate.
func (f *fixture) installRenewal(current, next pemCert) {
	cas := slices.Concat(current.ca, next.ca)
	f.putOwnSecret(map[string][]byte{
		"tls.crt": current.chain, "tls.key": current.key,
		"next.crt": next.chain, "next.key": next.key,
		"ca.crt": cas,
	})
	f.setCABundle(cas)
}

// serveFunc lets the fake server handle a request that a test has intercepted.
type serveFunc = func() (*http.Response, error)

// A keeper uses each of these verbs for only one purpose.
const (
	createSecret  = http.MethodPost
	updateSecret  = http.MethodPut
	patchCABundle = http.MethodPatch
)

// forbid rejects all requests with the given verb. It replaces any earlier interceptor.
func (f *fixture) forbid(verb string) {
	f.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
		if req.Verb == verb {
			return nil, errForbidden
		}
		return serve()
	})
}

// stopForbidding undoes forbid.
func (f *fixture) stopForbidding() { f.server.Intercept(nil) }

// startReplicas starts one replica per argument, all at once, and waits until each is ready or has
// given up. They run until the test ends.
func (f *fixture) startReplicas(options ...Options) (err error) {
	var running sync.WaitGroup
	f.t.Cleanup(running.Wait)
	results := make(chan error, len(options))
	for _, opts := range options {
		replica, err := newKeeper(f.server.Config(), opts)
		requireNoError(f.t, err)
		f.replicas = append(f.replicas, replica)
		running.Go(func() {
			results <- replica.prepare(f.t.Context())
			replica.run(f.t.Context())
		})
	}

	for range options {
		err = errors.Join(err, <-results)
	}
	return err
}

// verifyCert verifies a certificate as an API server with the given caBundle would.
func verifyCert(c *certificate, caBundle []byte) error { return verifyCertAt(time.Now(), c, caBundle) }

func verifyCertAt(now time.Time, c *certificate, caBundle []byte) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(caBundle)
	_, err := c.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: serviceHost, CurrentTime: now})
	return err
}

// requireTrustedNow checks that the caBundle verifies the certificate of every replica.
func (f *fixture) requireTrustedNow() {
	f.t.Helper()
	synctest.Wait()
	for _, replica := range f.replicas {
		requireNoError(f.t, verifyCert(replica.served.Load(), f.caBundle()))
	}
}

// requireTrustedFor lets d pass, and checks throughout that every replica is trusted, even by an
// API server whose caBundle is 15 seconds old. It returns how many different certificates were
// served.
func (f *fixture) requireTrustedFor(d time.Duration) (certsServed int) {
	f.t.Helper()
	seen := map[string]bool{}
	for end := time.Now().Add(d); time.Now().Before(end); {
		staleBundle := f.caBundle()
		time.Sleep(15 * time.Second)

		f.requireTrustedNow()
		for _, replica := range f.replicas {
			served := replica.served.Load()
			requireNoError(f.t, verifyCert(served, staleBundle))
			seen[string(served.chainPEM)] = true
		}
	}
	return len(seen)
}

// manualKeeper is a replica that syncs only when the test says so, and records its log.
type manualKeeper struct {
	*keeper
	t *testing.T

	mu     sync.Mutex
	logged string
}

func (f *fixture) newManualKeeper(opts Options) *manualKeeper {
	k := &manualKeeper{t: f.t}
	// newKeeper derives its logger from the root logger.
	original := log.Log
	defer func() { log.Log = original }()
	log.Log = funcr.New(func(_, line string) {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.logged += line
	}, funcr.Options{})

	var err error
	k.keeper, err = newKeeper(f.server.Config(), opts)
	requireNoError(f.t, err)
	return k
}

// mustSync syncs once, and returns the certificate that is served afterwards.
func (k *manualKeeper) mustSync() *certificate {
	k.t.Helper()
	callable, err := k.sync(k.t.Context())
	requireNoError(k.t, err)
	expect.Equal(k.t, "callable after a sync", callable, true)
	return k.served.Load()
}

// requireSyncError syncs once. That must fail with wantText, and report the replica as not
// callable.
func (k *manualKeeper) requireSyncError(wantText string) {
	k.t.Helper()
	callable, err := k.sync(k.t.Context())
	if err == nil || !strings.Contains(err.Error(), wantText) {
		k.t.Fatalf("sync: got error %v, want one that contains %q", err, wantText)
	}
	expect.Equal(k.t, "callable after the failed sync", callable, false)
}

// countLogs returns how often text occurs in the log.
func (k *manualKeeper) countLogs(text string) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return strings.Count(k.logged, text)
}
