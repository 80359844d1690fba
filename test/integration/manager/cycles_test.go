// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/manager/metrics/filters"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/local"
)

// fullOperator is the reconciler and the defaulting webhook of a manager that uses every feature.
// Each instance has the same names, so that a name which is not released makes the next one fail.
type fullOperator struct {
	client.Client
	events     recorder.EventRecorder
	reconciled chan string // receives the label "cycle" of a reconciled ConfigMap
	defaulted  chan string // receives the name of a ConfigMap that has passed the webhook
}

func (op *fullOperator) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	cm := configMap(req.Name)
	if err := op.Get(ctx, req.NamespacedName, cm); err != nil || cm.Labels["cycle"] == "" {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	op.events.Eventf(cm, nil, corev1.EventTypeNormal, "Seen", "See", "in cycle %s", cm.Labels["cycle"])
	select {
	case op.reconciled <- cm.Labels["cycle"]:
	default: // already reported
	}
	return ctrl.Result{}, nil
}

func (op *fullOperator) Default(_ context.Context, cm *corev1.ConfigMap) error {
	select {
	case op.defaulted <- cm.Name:
	default: // already reported
	}
	return nil
}

// newFullOperator returns a manager with leader election, secure metrics, probes, pprof, events, a
// controller and a webhook. It is not started.
func newFullOperator(t *testing.T, certificate *webhook.SelfSigned, port int) (manager.Manager, *fullOperator) {
	t.Helper()
	o := electionOptions("cycles")
	o.LeaseDuration, o.RenewDeadline, o.RetryPeriod = nil, nil, nil // each cycle releases its lease
	o.Metrics = metricsserver.Options{
		BindAddress:    "127.0.0.1:0",
		SecureServing:  true,
		FilterProvider: filters.WithAuthenticationAndAuthorization,
		CertDir:        t.TempDir(),
	}
	o.HealthProbeBindAddress, o.PprofBindAddress = "127.0.0.1:0", "127.0.0.1:0"
	o.WebhookServer = webhook.NewServer(webhook.Options{
		Host:    "127.0.0.1",
		Port:    port,
		TLSOpts: []func(*tls.Config){certificate.TLS},
	})
	o.Controller.EnableWarmup = ptr.To(true)
	m, err := manager.New(config, o)
	must(t, err)

	op := &fullOperator{
		Client:     m.GetClient(),
		events:     m.GetEventRecorder("cycles"),
		reconciled: make(chan string, 1),
		defaulted:  make(chan string, 1),
	}
	validateName := controller.Options{SkipNameValidation: new(false)}
	err = errors.Join(
		ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).WithOptions(validateName).Complete(op),
		ctrl.NewWebhookManagedBy(m, &corev1.ConfigMap{}).WithDefaulter(op).Complete(),
		m.Add(&local.Webhooks{
			Client:         m.GetClient(),
			Server:         m.GetWebhookServer(),
			Address:        net.JoinHostPort("127.0.0.1", strconv.Itoa(port)),
			CABundle:       certificate.CABundle,
			Configurations: []client.Object{cyclesWebhook()},
		}),
		m.AddHealthzCheck("ping", healthz.Ping),
		m.AddReadyzCheck("configmaps", manager.CacheSyncedCheck(m, &corev1.ConfigMap{})),
	)
	must(t, err)
	return m, op
}

// cyclesWebhook configures the webhook for updates of ConfigMaps with the label "cycle".
func cyclesWebhook() client.Object {
	return &admissionregistrationv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "cycles"},
		Webhooks: []admissionregistrationv1.MutatingWebhook{{
			Name: "cycles.example.com",
			Rules: []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Update},
				Rule: admissionregistrationv1.Rule{
					APIGroups:   []string{""},
					APIVersions: []string{"v1"},
					Resources:   []string{"configmaps"},
				},
			}},
			ClientConfig: admissionregistrationv1.WebhookClientConfig{
				Service: &admissionregistrationv1.ServiceReference{
					Namespace: "default",
					Name:      "cycles",
					Path:      ptr.To("/mutate--v1-configmap"),
				},
			},
			ObjectSelector: &metav1.LabelSelector{
				MatchExpressions: []metav1.LabelSelectorRequirement{{
					Key:      "cycle",
					Operator: metav1.LabelSelectorOpExists,
				}},
			},
			FailurePolicy:           ptr.To(admissionregistrationv1.Ignore),
			SideEffects:             ptr.To(admissionregistrationv1.SideEffectClassNone),
			AdmissionReviewVersions: []string{"v1"},
		}},
	}
}

// stopLimit is much shorter than the time that a manager waits for its runnables. All of them must
// stop in time.
const stopLimit = 20 * time.Second

// TestHundredStartsAndStopsWithEverything checks that a process can run many managers, one after
// the other, without leaking goroutines, ports or names.
func TestHundredStartsAndStopsWithEverything(t *testing.T) {
	certificate, err := webhook.NewSelfSigned("127.0.0.1")
	must(t, err)
	must(t, client.IgnoreAlreadyExists(live.Create(t.Context(), configMap("cycles"))))
	cycles := 100
	if testing.Short() {
		cycles = 10
	}

	baseline := 0
	for i := range cycles {
		m, op := newFullOperator(t, certificate, freePort(t))
		running := runInBackground(t, m)
		op.awaitWebhookAndReconcile(t, i, running.ended)

		began := time.Now()
		if err := running.stop(); err != nil {
			t.Fatalf("cycle %d: %v", i, err)
		}
		if took := time.Since(began); took > stopLimit {
			t.Errorf("cycle %d: the stop took %s, want at most %s", i, took, stopLimit)
		}

		http.DefaultTransport.(*http.Transport).CloseIdleConnections()
		if i == 0 {
			// The baseline includes the goroutines that a process starts only once.
			baseline = stableGoroutineCount()
		}
	}

	harness.Eventually(t, "as few goroutines as after the first cycle", func() error {
		if after := runtime.NumGoroutine(); after > baseline {
			return fmt.Errorf("%d goroutines after the first cycle, %d after %d", baseline, after, cycles)
		}
		return nil
	})
	expect.Equal(t, "holder of the lease", *readLease(t, "cycles").Spec.HolderIdentity, "")
}

// awaitWebhookAndReconcile writes objects until the webhook was called and the controller has
// reconciled.
func (op *fullOperator) awaitWebhookAndReconcile(t *testing.T, cycle int, ended <-chan error) {
	t.Helper()
	defaulted, reconciled := false, false
	eventually(t, timeout, fmt.Sprintf("cycle %d: calls of the webhook and the controller", cycle), func() bool {
		// The time makes each patch a real change.
		patch := mergePatch(`{"metadata":{"labels":{"cycle":"%d"}},"data":{"at":"%d"}}`,
			cycle, time.Now().UnixNano())
		must(t, live.Patch(t.Context(), configMap("cycles"), patch))

		select {
		case <-op.defaulted:
			defaulted = true
		case err := <-ended:
			t.Fatalf("cycle %d: the manager ended: %v", cycle, err)
		case got := <-op.reconciled:
			reconciled = reconciled || got == strconv.Itoa(cycle)
		default:
		}
		return defaulted && reconciled
	})
}

// settleLimit is the time in which goroutines must end.
const settleLimit = 30 * time.Second

// stableGoroutineCount returns the number of goroutines when it no longer changes.
func stableGoroutineCount() int {
	n, since := runtime.NumGoroutine(), time.Now()
	for end := time.Now().Add(settleLimit); time.Since(since) < time.Second && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
		if now := runtime.NumGoroutine(); now != n {
			n, since = now, time.Now()
		}
	}
	return n
}
