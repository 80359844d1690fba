// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// newlyStored returns an object as the server stores it at first. kind is "group/version Kind".
func newlyStored(kind string) *unstructured.Unstructured {
	apiVersion, kind, _ := strings.Cut(kind, " ")
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"name": "web", "resourceVersion": "1", "generation": int64(1)},
	}}
}

// typedKind stands for another project's Go type, whose status has the type S.
type typedKind[S any] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Status            S `json:"status"`
}

func (o *typedKind[S]) DeepCopyObject() runtime.Object { return new(*o) }

func typedWithStatus[S any](status S) client.Object {
	return &typedKind[S]{ObjectMeta: metav1.ObjectMeta{Name: "web", ResourceVersion: "1"}, Status: status}
}

type phaseStatus struct {
	Phase string `json:"phase,omitempty"`
}

// ServiceMonitor is like the type of prometheus-operator, whose status needs a feature gate.
type ServiceMonitor struct{ typedKind[phaseStatus] }

func TestDefaultUnseenKindsAreNotReady(t *testing.T) {
	const unseen = "no controller has reported on it yet"
	for _, kind := range []string{
		"cert-manager.io/v1 Certificate", "monitoring.coreos.com/v1 Prometheus", "gateway.networking.k8s.io/v1 HTTPRoute",
		"postgresql.cnpg.io/v1 Cluster", "external-secrets.io/v1 ExternalSecret", "keda.sh/v1alpha1 ScaledObject",
		"snapshot.storage.k8s.io/v1 VolumeSnapshot", "route.openshift.io/v1 Route", "kafka.strimzi.io/v1 Kafka",
		"argoproj.io/v1alpha1 Application", "velero.io/v1 Backup",
		"example.com/v1 Probe", // only the name of a listed kind
	} {
		keeptest.WantError(t, keep.Ready(newlyStored(kind)), unseen)
	}

	keeptest.WantError(t, keep.Ready(typedWithStatus(phaseStatus{})), unseen)
	keeptest.WantError(t, keep.Ready(typedWithStatus[*phaseStatus](nil)), unseen)

	// The CRD of a Gateway has a default for the status.
	const pending = `=Unknown, lastTransitionTime: "1970-01-01T00:00:00Z"`
	keeptest.WantError(t, keep.Ready(customResourceWithStatus(t, conditionsYAML("Accepted"+pending, "Programmed"+pending))), unseen)
}

func TestGuardKindsWithoutAStatusAreReady(t *testing.T) {
	for _, kind := range []string{
		"monitoring.coreos.com/v1 ServiceMonitor", "monitoring.coreos.com/v1 PodMonitor", "monitoring.coreos.com/v1 PrometheusRule",
		"networking.istio.io/v1 VirtualService", "networking.istio.io/v1 Gateway", "security.istio.io/v1 AuthorizationPolicy",
		"traefik.io/v1alpha1 IngressRoute", "gateway.networking.k8s.io/v1 ReferenceGrant", "keda.sh/v1alpha1 TriggerAuthentication",
		"console.openshift.io/v1 ConsoleLink", "k8s.cni.cncf.io/v1 NetworkAttachmentDefinition",
		"v1 ConfigMap", "networking.k8s.io/v1 Ingress", "batch/v1 CronJob", "coordination.k8s.io/v1 Lease",
	} {
		expect.Equal(t, kind, keep.Ready(newlyStored(kind)) == nil, true)
	}

	monitor := &ServiceMonitor{}
	monitor.ResourceVersion = "1"
	for name, obj := range map[string]client.Object{
		"listed":                  monitor,
		"a status without fields": typedWithStatus(struct{}{}),
		"seen":                    typedWithStatus(phaseStatus{Phase: "Active"}),
	} {
		expect.Equal(t, name, keep.Ready(obj) == nil, true)
	}
}

func TestDefaultRecoveredChildWithAPhaseIsReady(t *testing.T) {
	conditions := conditionsYAML(`ready=True, lastTransitionTime: "2026-01-01T00:00:00Z"`,
		`failed=True, lastTransitionTime: "2026-01-02T00:00:00Z"`)

	wantForStatus(t, "phase: ready, "+conditions, isReady)
	wantForStatus(t, "phase: failed, "+conditions, notReady("it has failed=True"))
}
