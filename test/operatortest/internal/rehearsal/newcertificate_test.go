// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/cert"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// A migrated operator may replace the test's CA with its own while it gets ready. Its webhooks must
// work as soon as it has started.
func TestWaitsForTheOperatorsOwnCertificate(t *testing.T) {
	t.Parallel()
	rehearsal := startWithStandInCA(t, Options{Log: t.Output()})

	whileGettingReady(t, rehearsal, func() {
		chain, key := injectNewCA(t, rehearsal)
		expect.ErrorIs(t, "store the certificate", rehearsal.admin.Create(t.Context(), &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: rehearsal.project.Pod.Namespace, Name: "own"},
			Data:       map[string][]byte{corev1.TLSCertKey: chain, corev1.TLSPrivateKeyKey: key},
		}), nil)
	})

	wantWebhookToDefaultNewWebsite(t, rehearsal, "first")
}

// The operator starts even if the certificate for its CA is nowhere to be found, because a test may
// never call its webhooks.
func TestStartsWithoutTheOperatorsOwnCertificate(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	harness.Must(t, err)
	t.Cleanup(func() { harness.Must(t, log.Close()) })
	rehearsal := startWithStandInCA(t, Options{Log: log})

	whileGettingReady(t, rehearsal, func() { injectNewCA(t, rehearsal) })

	text, err := os.ReadFile(log.Name())
	harness.Must(t, err)
	expect.Contains(t, "log", string(text), "Calls to the operator's webhooks may fail")
}

// startWithStandInCA starts the example as a migrated operator that serves the test's certificate.
func startWithStandInCA(t *testing.T, options Options) *Rehearsal {
	t.Helper()
	p := mustParse(t, renderExample(t))
	p.Layout.IsMigrated = true
	p.HasOwnCA = true
	options.Dir = exampleDir
	options.Args = []string{"--webhook-cert-secret="}

	rehearsal, err := start(t.Context(), options, p)
	harness.Must(t, err)
	t.Cleanup(func() { harness.Must(t, rehearsal.Stop()) })
	rehearsal.stopSupervisor() // it does not run during a start
	return rehearsal
}

// whileGettingReady repeats the wait of a start, and calls act before it answers the first
// readiness probe.
func whileGettingReady(t *testing.T, rehearsal *Rehearsal, act func()) {
	t.Helper()
	once := sync.OnceFunc(act)
	probes := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { once() }))
	defer probes.Close()
	_, port, err := net.SplitHostPort(probes.Listener.Addr().String())
	harness.Must(t, err)
	rehearsal.ports.probes = port

	harness.Must(t, rehearsal.waitForOperator(t.Context()))
}

// injectNewCA makes the example's webhooks trust only a new certificate, which it returns.
func injectNewCA(t *testing.T, rehearsal *Rehearsal) (chain, key []byte) {
	chain, key, err := cert.GenerateSelfSignedCertKey("operator-webhook-service."+rehearsal.project.Pod.Namespace+".svc", nil, nil)
	expect.ErrorIs(t, "generate a certificate", err, nil)

	patch := fmt.Appendf(nil, `[{"op": "replace", "path": "/webhooks/0/clientConfig/caBundle", "value": %q}]`,
		base64.StdEncoding.EncodeToString(chain))
	for _, object := range rehearsal.project.Objects {
		if len(project.CalledHooks(object)) > 0 {
			err := rehearsal.admin.Patch(t.Context(), object.DeepCopy(), client.RawPatch(types.JSONPatchType, patch))
			expect.ErrorIs(t, "inject the CA into "+object.GetName(), err, nil)
		}
	}
	return chain, key
}
