// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/podwebhook"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
)

// These tests run examples/replicaset, which has a ReplicaSet controller and two webhooks for pods.

// sampleKey and sampleReplicas describe the ReplicaSet that the flag --sample creates.
var sampleKey = client.ObjectKey{Namespace: "default", Name: "web"}

const sampleReplicas = 3

// immediately deletes a pod without waiting for a kubelet.
const immediately = client.GracePeriodSeconds(0)

// readSample returns the sample ReplicaSet and its pods, without those that are being deleted.
func readSample(t *testing.T) (set *appsv1.ReplicaSet, pods []corev1.Pod, err error) {
	t.Helper()
	set = &appsv1.ReplicaSet{}
	if err := live.Get(t.Context(), sampleKey, set); err != nil {
		return nil, nil, err
	}

	var list corev1.PodList
	if err := live.List(t.Context(), &list, client.InNamespace(sampleKey.Namespace)); err != nil {
		return nil, nil, err
	}
	for _, pod := range list.Items {
		if metav1.IsControlledBy(&pod, set) && pod.DeletionTimestamp == nil {
			pods = append(pods, pod)
		}
	}
	return set, pods, nil
}

// unownedPod returns a pod that has nothing to do with the sample.
func unownedPod(name string) *corev1.Pod {
	labels := map[string]string{"app": "other"}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: sampleKey.Namespace, Name: name, Labels: labels},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever,
			Containers:    []corev1.Container{{Name: "c", Image: "example.com/c:1"}},
		},
	}
}

// invalidPod returns a pod that owner controls, and that breaks two rules of the webhook: its
// labels do not match the selector, and its restartPolicy is Never.
func invalidPod(owner *appsv1.ReplicaSet, name string) *corev1.Pod {
	pod := unownedPod(name)
	ref := metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
	pod.OwnerReferences = []metav1.OwnerReference{*ref}
	return pod
}

// webhookKey names both the mutating and the validating webhook configuration of the example.
var webhookKey = client.ObjectKey{Name: "replicaset-pods"}

// readWebhookEndpoint returns the URL and the CA of the mutating webhook. It returns an error
// unless both configurations exist.
func readWebhookEndpoint(t *testing.T) (*admissionregistrationv1.WebhookClientConfig, error) {
	var mutating admissionregistrationv1.MutatingWebhookConfiguration
	if err := live.Get(t.Context(), webhookKey, &mutating); err != nil {
		return nil, err
	}
	var validating admissionregistrationv1.ValidatingWebhookConfiguration
	return &mutating.Webhooks[0].ClientConfig, live.Get(t.Context(), webhookKey, &validating)
}

func expectNoWebhookConfigurations(t *testing.T) {
	t.Helper()
	for _, obj := range []client.Object{
		&admissionregistrationv1.MutatingWebhookConfiguration{},
		&admissionregistrationv1.ValidatingWebhookConfiguration{},
	} {
		if err := live.Get(t.Context(), webhookKey, obj); !apierrors.IsNotFound(err) {
			t.Errorf("reading the %T: got error %v, want NotFound", obj, err)
		}
	}
}

// awaitInvalidPodRefused waits until the API server calls the validating webhook, and checks the
// error.
func (p *program) awaitInvalidPodRefused(name string) {
	p.Helper()
	var createErr error
	p.eventually("an invalid pod is refused", func() error {
		set, _, err := readSample(p.T)
		if err != nil {
			return err
		}
		pod := invalidPod(set, name)
		if createErr = live.Create(p.Context(), pod); createErr == nil {
			return errors.Join(errors.New("it was accepted"), live.Delete(p.Context(), pod, immediately))
		}
		return nil
	})

	var status apierrors.APIStatus
	if !errors.As(createErr, &status) || !apierrors.IsInvalid(createErr) {
		p.Fatalf("got error %v, want Invalid", createErr)
	}
	expect.Equal(p, "number of causes", len(status.Status().Details.Causes), 2)
	expect.Contains(p, "error", createErr.Error(), `selector "app=web"`)
}

// expectInvalidPodAccepted checks that no webhook stands in the way of new pods.
func expectInvalidPodAccepted(t *testing.T, name string) {
	t.Helper()
	set, _, err := readSample(t)
	harness.Must(t, err)
	pod := invalidPod(set, name)
	harness.Must(t, live.Create(t.Context(), pod))
	harness.Must(t, live.Delete(t.Context(), pod, immediately))
}

// expectClosed checks that nothing listens at a webhook's URL, so the API server does not wait for
// it.
func expectClosed(t *testing.T, webhookURL string) {
	t.Helper()
	parsed, err := url.Parse(webhookURL)
	harness.Must(t, err)
	conn, err := net.DialTimeout("tcp", parsed.Host, timeout)
	if err == nil {
		_ = conn.Close()
	}
	expect.ErrorIs(t, "connecting to "+parsed.Host, err, syscall.ECONNREFUSED)
}

// leaseHolder returns the identity of the example's leader, or "" if the Lease is released.
func leaseHolder(t *testing.T) string {
	t.Helper()
	var lease coordinationv1.Lease
	key := client.ObjectKey{Namespace: "default", Name: "replicaset.example.com"}
	harness.Must(t, live.Get(t.Context(), key, &lease))
	return ptr.Deref(lease.Spec.HolderIdentity, "")
}

// TestReplicaSet runs the example with leader election, probes and metrics. When it is interrupted,
// it must remove its webhook configurations and release its Lease.
func TestReplicaSet(t *testing.T) {
	probes, metrics := freeAddress(t), freeAddress(t)
	p := startExample(t, "replicaset", "--sample", "--leader-elect",
		"--health-probe-bind-address="+probes, "--metrics-bind-address="+metrics)

	page := p.awaitReady(probes)
	for _, check := range []string{"replicasets", "pods", "webhooks", "webhook-certificate"} {
		expect.Contains(t, "readiness page", page, "[+]"+check+" ok")
	}
	p.eventually("the sample has its pods", func() error {
		_, pods, err := readSample(t)
		if err == nil && len(pods) != sampleReplicas {
			return fmt.Errorf("got %d pods, want %d", len(pods), sampleReplicas)
		}
		return err
	})
	p.awaitInvalidPodRefused("bad-1")

	t.Run("pods are completed", func(t *testing.T) { testDefaults(t, p) })
	t.Run("releasing a pod causes a warning", func(t *testing.T) { testReleaseWarning(t, p) })
	t.Run("metrics", func(t *testing.T) { testMetrics(t, metrics) })
	if leaseHolder(t) == "" {
		t.Error("nobody holds the Lease while the program runs")
	}

	p.stopGracefully()
	expectNoWebhookConfigurations(t)
	expectInvalidPodAccepted(t, "after-the-stop")
	expect.Equal(t, "holder of the Lease after the stop", leaseHolder(t), "")
}

// The mutating webhook sets the default container on new pods of a ReplicaSet, and on no others.
func testDefaults(t *testing.T, p *program) {
	_, oldPods, err := readSample(t)
	harness.Must(t, err)

	harness.Must(t, live.Delete(t.Context(), &oldPods[0], immediately))
	p.eventually("the replacement has the annotation", func() error {
		_, pods, err := readSample(t)
		for _, pod := range pods {
			isNew := !containsPod(oldPods, pod.Name)
			if isNew && pod.Annotations[podwebhook.DefaultContainer] == "web" {
				return nil
			}
		}
		return errors.Join(err, errors.New("no new pod has it"))
	})

	unowned := unownedPod("stray")
	harness.Must(t, live.Create(t.Context(), unowned))
	expect.Equal(t, "annotation of an unowned pod", unowned.Annotations[podwebhook.DefaultContainer], "")
	harness.Must(t, live.Delete(t.Context(), unowned, immediately))
}

func containsPod(pods []corev1.Pod, name string) bool {
	return slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return pod.Name == name })
}

// A user who relabels a pod gets a warning, and the ReplicaSet releases and replaces that pod.
func testReleaseWarning(t *testing.T, p *program) {
	_, oldPods, err := readSample(t)
	harness.Must(t, err)
	if len(oldPods) == 0 {
		t.Fatal("the sample has no pods")
	}
	released := &oldPods[0]
	serverWarnings.take() // discards earlier warnings

	relabel := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"app":"debug"}}}`))
	harness.Must(t, live.Patch(t.Context(), released, relabel))

	const wantWarning = "does not match the selector of ReplicaSet web any more"
	if got := serverWarnings.take(); len(got) != 1 || !strings.Contains(got[0], wantWarning) {
		t.Errorf("got the warnings %q, want one with %q", got, wantWarning)
	}
	p.eventually("the pod is released and replaced", func() error {
		_, pods, err := readSample(t)
		switch {
		case err != nil:
			return err
		case containsPod(pods, released.Name):
			return errors.New("the ReplicaSet still controls it")
		case len(pods) != sampleReplicas:
			return fmt.Errorf("got %d pods, want %d", len(pods), sampleReplicas)
		}
		return nil
	})
	harness.Must(t, live.Delete(t.Context(), released, immediately))
}

// Only an authorized account gets the metrics. They cover the election, webhooks and controller.
func testMetrics(t *testing.T, address string) {
	allowReadingMetrics(t, "replicaset-reader")
	readerToken := createAccountToken(t, "replicaset-reader")
	otherToken := createAccountToken(t, "replicaset-other")
	metricsURL := "https://" + address + "/metrics"

	code, _, err := httpGet(metricsURL, "")
	harness.Must(t, err)
	expect.Equal(t, "status without a token", code, http.StatusUnauthorized)

	code, _, err = httpGet(metricsURL, otherToken)
	harness.Must(t, err)
	expect.Equal(t, "status without the permission", code, http.StatusForbidden)

	code, page, err := httpGet(metricsURL, readerToken)
	harness.Must(t, err)
	expect.Equal(t, "status with the permission", code, http.StatusOK)
	for _, want := range []string{
		`leader_election_master_status{name="replicaset.example.com"} 1`,
		`controller_runtime_webhook_requests_total{code="200",webhook="/validate--v1-pod"}`,
		`controller_runtime_reconcile_total{controller="replicaset",result="success"}`,
	} {
		expect.Contains(t, "metrics", page, want)
	}
}

// A killed program leaves its webhook configurations behind. They must not block new pods, and the
// next run must replace them.
func TestKilledReplicaSet(t *testing.T) {
	first := startExample(t, "replicaset", "--sample")
	first.awaitInvalidPodRefused("bad-2")

	first.kill()
	stale, err := readWebhookEndpoint(t)
	harness.Must(t, err)
	expectClosed(t, *stale.URL)
	expectInvalidPodAccepted(t, "after-the-kill")

	second := startExample(t, "replicaset", "--sample")
	second.eventually("the configurations are replaced", func() error {
		current, err := readWebhookEndpoint(t)
		if err == nil && bytes.Equal(current.CABundle, stale.CABundle) {
			return errors.New("they contain the certificate of the killed program")
		}
		return err
	})
	second.awaitInvalidPodRefused("bad-3")

	second.stopGracefully()
	expectNoWebhookConfigurations(t)
}

// With --webhook-cert-path, the example serves that certificate, and writes no webhook
// configurations.
func TestReplicaSetWithCertificateFiles(t *testing.T) {
	certDir := t.TempDir()
	roots := writeCertificate(t, certDir)
	address, probes := freeAddress(t), freeAddress(t)
	_, port, err := net.SplitHostPort(address)
	harness.Must(t, err)

	p := startExample(t, "replicaset", "--sample",
		"--webhook-cert-path="+certDir, "--webhook-port="+port, "--health-probe-bind-address="+probes)
	p.awaitReady(probes)

	conn, err := tls.Dial("tcp", address, &tls.Config{RootCAs: roots, ServerName: "localhost"})
	if err != nil {
		t.Fatalf("the webhook server does not use the certificate files: %v", err)
	}
	_ = conn.Close()
	expectNoWebhookConfigurations(t)
	p.stopGracefully()
}

// writeCertificate writes a self-signed tls.crt and its tls.key, and returns a pool that trusts it.
func writeCertificate(t *testing.T, dir string) *x509.CertPool {
	t.Helper()
	selfSigned, err := webhook.NewSelfSigned()
	harness.Must(t, err)
	var tlsConfig tls.Config
	selfSigned.TLS(&tlsConfig)
	pair, err := tlsConfig.GetCertificate(nil)
	harness.Must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	harness.Must(t, err)

	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	harness.Must(t, os.WriteFile(filepath.Join(dir, "tls.key"), keyPEM, 0o600))
	harness.Must(t, os.WriteFile(filepath.Join(dir, "tls.crt"), selfSigned.CABundle, 0o600))

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(selfSigned.CABundle)
	return roots
}

// With a bad argument, the example exits with code 1, and explains the problem in its last line.
func TestReplicaSetRefuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must(t, err)
	defer taken.Close()

	for name, tc := range map[string]struct {
		args []string
		want string
	}{
		"probe port in use": {
			args: []string{"--health-probe-bind-address=" + taken.Addr().String()},
			want: "to use another address, set HealthProbeBindAddress in manager.Options",
		},
		"metrics port in use": {
			args: []string{"--metrics-bind-address=" + taken.Addr().String()},
			want: "to use another address, set Metrics.BindAddress in manager.Options",
		},
		"no certificate": {
			args: []string{"--webhook-cert-path=" + t.TempDir()},
			want: "use webhook.NewSelfSigned for development",
		},
		"no such file": {
			args: []string{"--webhook-cert-path=" + t.TempDir(), "--webhook-cert-name=no.pem"},
			want: "no.pem",
		},
		"not a port": {args: []string{"--webhook-port=70000"}, want: "--webhook-port 70000 is not a port"},
		"not a flag": {args: []string{"serve"}, want: `unexpected argument "serve"`},
	} {
		t.Run(name, func(t *testing.T) {
			p := startExample(t, "replicaset", tc.args...)

			expect.Equal(t, "exit code", p.awaitExit(), 1)
			lines := strings.Split(strings.TrimRight(p.output.String(), "\n"), "\n")
			lastLine := lines[len(lines)-1]
			expect.Contains(t, "last line", lastLine, tc.want)
			if !strings.HasPrefix(lastLine, "replicaset: ") {
				t.Errorf("the last line %q does not begin with the program's name", lastLine)
			}
		})
	}
}
