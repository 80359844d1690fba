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
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/podwebhook"
	"github.com/wherry-dev/wherry/webhook"
)

var sample = client.ObjectKey{Namespace: "default", Name: "web"}

// pods returns the sample ReplicaSet and its pods, without those that are being deleted.
func pods(t *testing.T) (of *appsv1.ReplicaSet, alive []corev1.Pod, err error) {
	t.Helper()
	of = &appsv1.ReplicaSet{}
	if err := live.Get(t.Context(), sample, of); err != nil {
		return nil, nil, err
	}
	var list corev1.PodList
	if err := live.List(t.Context(), &list, client.InNamespace(sample.Namespace)); err != nil {
		return nil, nil, err
	}
	for _, p := range list.Items {
		if metav1.IsControlledBy(&p, of) && p.DeletionTimestamp == nil {
			alive = append(alive, p)
		}
	}
	return of, alive, nil
}

// invalidPod returns a pod that the sample controls but that does not match it.
func invalidPod(of *appsv1.ReplicaSet, name string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: of.Namespace, Name: name, Labels: map[string]string{"app": "other"},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(of, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))},
		},
		Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{Name: "c", Image: "example.com/c:1"}}},
	}
}

// configurations reads the webhook configurations of the example.
func configurations(t *testing.T) (*admissionregistrationv1.MutatingWebhookConfiguration, *admissionregistrationv1.ValidatingWebhookConfiguration, error) {
	t.Helper()
	m, v := &admissionregistrationv1.MutatingWebhookConfiguration{}, &admissionregistrationv1.ValidatingWebhookConfiguration{}
	err := errors.Join(live.Get(t.Context(), client.ObjectKey{Name: "replicaset-pods"}, m), live.Get(t.Context(), client.ObjectKey{Name: "replicaset-pods"}, v))
	return m, v, err
}

// awaitRefusal waits until the API server refuses an invalid pod. New webhook configurations need some time.
func (p *program) awaitRefusal(name string) {
	p.Helper()
	p.eventually("a misfit is refused", func() error {
		of, _, err := pods(p.T)
		if err != nil {
			return err
		}
		m := invalidPod(of, name)
		err = live.Create(p.Context(), m)
		if err == nil {
			return errors.Join(errors.New("it was accepted"), live.Delete(p.Context(), m, client.GracePeriodSeconds(0)))
		}
		var status apierrors.APIStatus
		if !errors.As(err, &status) || !apierrors.IsInvalid(err) || len(status.Status().Details.Causes) != 2 || !strings.Contains(err.Error(), `selector "app=web"`) {
			p.Fatalf("refused with %v", err)
		}
		return nil
	})
}

// expectAccepted checks that an invalid pod is created.
func expectAccepted(t *testing.T, name string) {
	t.Helper()
	of, _, err := pods(t)
	if err != nil {
		t.Fatal(err)
	}
	m := invalidPod(of, name)
	if err := live.Create(t.Context(), m); err != nil {
		t.Fatalf("without the webhooks the pod is refused: %v", err)
	}
	if err := live.Delete(t.Context(), m, client.GracePeriodSeconds(0)); err != nil {
		t.Error(err)
	}
}

// expectClosed checks that nothing listens at the URL of a webhook, so that the API server does not wait for it.
func expectClosed(t *testing.T, address string) {
	t.Helper()
	at, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.DialTimeout("tcp", at.Host, timeout)
	if err == nil {
		_ = conn.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a connection to %s is not refused: %v", at.Host, err)
	}
}

// TestReplicaSet runs the example with the flags of make run and of a cluster.
func TestReplicaSet(t *testing.T) {
	probes, metrics := freeAddress(t), freeAddress(t)
	flags := []string{"--sample", "--leader-elect", "--health-probe-bind-address=" + probes, "--metrics-bind-address=" + metrics}
	p := start(t, "replicaset", flags...)
	page := p.awaitReady(probes)
	for _, check := range []string{"[+]replicasets ok", "[+]pods ok", "[+]webhooks ok", "[+]webhook-certificate ok"} {
		if !strings.Contains(page, check) {
			t.Errorf("no %q in\n%s", check, page)
		}
	}
	p.eventually("three pods", func() error {
		_, alive, err := pods(t)
		if err == nil && len(alive) != 3 {
			err = fmt.Errorf("%d pods", len(alive))
		}
		return err
	})
	p.awaitRefusal("bad-1")
	t.Run("pods are completed", func(t *testing.T) { testDefaults(t, p) })
	t.Run("releasing a pod causes a warning", func(t *testing.T) { testReleaseWarning(t, p) })
	t.Run("metrics", func(t *testing.T) { testMetrics(t, metrics) })
	lease := &coordinationv1.Lease{}
	if err := live.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "replicaset.example.com"}, lease); err != nil || ptr.Deref(lease.Spec.HolderIdentity, "") == "" {
		t.Errorf("the lease: %v, %+v", err, lease.Spec)
	}

	p.interrupt()
	if _, _, err := configurations(t); !apierrors.IsNotFound(err) {
		t.Errorf("webhook configurations were not deleted: %v", err)
	}
	expectAccepted(t, "after-the-stop")
	if err := live.Get(t.Context(), client.ObjectKeyFromObject(lease), lease); err != nil || ptr.Deref(lease.Spec.HolderIdentity, "") != "" {
		t.Errorf("the lease was not released: %v, %+v", err, lease.Spec)
	}
}

// testDefaults checks that new pods of a ReplicaSet get the annotation, and others do not.
func testDefaults(t *testing.T, p *program) {
	_, alive, err := pods(t)
	if err != nil {
		t.Fatal(err)
	}
	old := map[string]bool{}
	for _, pod := range alive {
		old[pod.Name] = true
	}
	if err := live.Delete(t.Context(), &alive[0], client.GracePeriodSeconds(0)); err != nil {
		t.Fatal(err)
	}
	p.eventually("its replacement names its container", func() error {
		_, alive, err := pods(t)
		for _, pod := range alive {
			if !old[pod.Name] && pod.Annotations[podwebhook.DefaultContainer] == "web" {
				return nil
			}
		}
		return errors.Join(err, errors.New("none does"))
	})
	stray := invalidPod(&appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default"}}, "stray")
	stray.OwnerReferences = nil
	if err := live.Create(t.Context(), stray); err != nil || stray.Annotations[podwebhook.DefaultContainer] != "" {
		t.Errorf("a pod without an owner: %v, %v", err, stray.Annotations)
	}
	if err := live.Delete(t.Context(), stray, client.GracePeriodSeconds(0)); err != nil {
		t.Error(err)
	}
}

func testReleaseWarning(t *testing.T, p *program) {
	_, alive, err := pods(t)
	if err != nil || len(alive) == 0 {
		t.Fatalf("%d pods, %v", len(alive), err)
	}
	out := &alive[0]
	received.take()
	if err := live.Patch(t.Context(), out, client.RawPatch(client.Merge.Type(), []byte(`{"metadata":{"labels":{"app":"debug"}}}`))); err != nil {
		t.Fatal(err)
	}
	if got := received.take(); len(got) != 1 || !strings.Contains(got[0], "does not match the selector of ReplicaSet web any more") {
		t.Errorf("warnings: %q", got)
	}
	p.eventually("it is released and replaced", func() error {
		_, alive, err := pods(t)
		if err == nil && len(alive) != 3 {
			err = fmt.Errorf("%d pods", len(alive))
		}
		for _, pod := range alive {
			if pod.Name == out.Name {
				err = errors.New("the ReplicaSet still controls it")
			}
		}
		return err
	})
	if err := live.Delete(t.Context(), out, client.GracePeriodSeconds(0)); err != nil {
		t.Error(err)
	}
}

func testMetrics(t *testing.T, address string) {
	reader, other := token(t, "replicaset-reader", true), token(t, "replicaset-other", false)
	for who, c := range map[string]struct {
		token string
		code  int
	}{"nobody": {"", 401}, "another user": {other, 403}, "a reader": {reader, 200}} {
		code, body, err := get("https://"+address+"/metrics", c.token)
		if err != nil || code != c.code {
			t.Errorf("%s: %d, want %d; %v", who, code, c.code, err)
		}
		if code != 200 {
			continue
		}
		for _, want := range []string{
			`leader_election_master_status{name="replicaset.example.com"} 1`,
			`controller_runtime_webhook_requests_total{code="200",webhook="/validate--v1-pod"}`,
			`controller_runtime_reconcile_total{controller="replicaset",result="success"}`,
		} {
			if !strings.Contains(body, want) {
				t.Errorf("no %s among the metrics", want)
			}
		}
	}
}

// TestKilledReplicaSet checks that pods can be created after the program was killed, and that the next one replaces its webhook
// configurations.
func TestKilledReplicaSet(t *testing.T) {
	p := start(t, "replicaset", "--sample")
	p.awaitRefusal("bad-2")
	p.kill()
	left, _, err := configurations(t)
	if err != nil {
		t.Fatalf("a killed program should leave its webhook configurations: %v", err)
	}
	expectClosed(t, *left.Webhooks[0].ClientConfig.URL)
	expectAccepted(t, "after-the-kill")

	p = start(t, "replicaset", "--sample")
	p.eventually("the configurations are the next one's", func() error {
		now, _, err := configurations(t)
		if err == nil && bytes.Equal(now.Webhooks[0].ClientConfig.CABundle, left.Webhooks[0].ClientConfig.CABundle) {
			err = errors.New("they contain the certificate of the killed program")
		}
		return err
	})
	p.awaitRefusal("bad-3")
	p.interrupt()
	if _, _, err := configurations(t); !apierrors.IsNotFound(err) {
		t.Errorf("webhook configurations were not deleted: %v", err)
	}
}

// TestReplicaSetWithCertificateFiles checks that the example uses certificate files, and then writes no webhook configurations.
func TestReplicaSetWithCertificateFiles(t *testing.T) {
	folder, cert := t.TempDir(), keyPair(t)
	for name, b := range cert {
		if err := os.WriteFile(filepath.Join(folder, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	address, probes := freeAddress(t), freeAddress(t)
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	p := start(t, "replicaset", "--sample", "--webhook-cert-path="+folder, "--webhook-port="+port, "--health-probe-bind-address="+probes)
	p.awaitReady(probes)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(cert["tls.crt"])
	conn, err := tls.Dial("tcp", address, &tls.Config{RootCAs: pool, ServerName: "localhost"})
	if err != nil {
		t.Fatalf("the webhook server does not use the certificate files: %v", err)
	}
	conn.Close()
	if _, _, err := configurations(t); !apierrors.IsNotFound(err) {
		t.Errorf("it wrote webhook configurations: %v", err)
	}
	p.interrupt()
}

// keyPair returns a certificate and its key in PEM format.
func keyPair(t *testing.T) map[string][]byte {
	t.Helper()
	own, err := webhook.NewSelfSigned()
	if err != nil {
		t.Fatal(err)
	}
	var c tls.Config
	own.TLS(&c)
	pair, err := c.GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return map[string][]byte{"tls.crt": own.CABundle, "tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})}
}

// TestReplicaSetRefuses checks that errors are reported in one line and with a non-zero exit status.
func TestReplicaSetRefuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"probe port in use":   {[]string{"--health-probe-bind-address=" + taken.Addr().String()}, "to use another address, set HealthProbeBindAddress in manager.Options"},
		"metrics port in use": {[]string{"--metrics-bind-address=" + taken.Addr().String()}, "to use another address, set Metrics.BindAddress in manager.Options"},
		"no certificate":      {[]string{"--webhook-cert-path=" + t.TempDir()}, "use webhook.NewSelfSigned for development"},
		"no such file":        {[]string{"--webhook-cert-path=" + t.TempDir(), "--webhook-cert-name=no.pem"}, "no.pem"},
		"not a port":          {[]string{"--webhook-port=70000"}, "--webhook-port 70000 is not a port"},
		"no flag":             {[]string{"serve"}, `unexpected argument "serve"`},
	} {
		p := start(t, "replicaset", c.args...)
		select {
		case <-p.exited:
		case <-time.After(timeout):
			t.Fatalf("%s: it is still running; output:\n%s", name, p.said)
		}
		last := p.said.String()
		last = last[strings.LastIndexByte(strings.TrimRight(last, "\n"), '\n')+1:]
		if p.cmd.ProcessState.ExitCode() != 1 || !strings.HasPrefix(last, "replicaset: ") || !strings.Contains(last, c.want) {
			t.Errorf("%s: ended with status %d and %q", name, p.cmd.ProcessState.ExitCode(), last)
		}
	}
}
