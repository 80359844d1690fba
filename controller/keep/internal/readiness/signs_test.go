// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	keepreadiness "github.com/wherry-dev/wherry/controller/keep/internal/readiness"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A status with neither Ready nor Available needs a good sign, and none against. The objects in
// these tests are at generation 2.

const adviceOfReadyWhen = "; if that is normal for its kind, the operator must pass it with keep.ReadyWhen"

var hasNoSign = notReady("its status does not say whether it is ready; " +
	"if it never does, the operator must pass it with keep.ReadyWhen or keep.NoStatus")

// holdsBackAStage reports whether ApplyStages would wait for obj.
func holdsBackAStage(obj client.Object) bool {
	_, err := keepreadiness.CheckStage(obj)
	return err != nil
}

func TestGoodSignsAreReady(t *testing.T) {
	for _, status := range []string{
		"phase: Running", "phase: Bound", "phase: Enabled", "state: ACTIVE", "status: deployed", "phase: Completed, state: ready",
		"ready: true", `ready: "True"`, "readyToUse: true", "healthy: true",
		conditionsYAML("Accepted=True", "Programmed=True"),
		conditionsYAML("AllReplicasReady=True", "ClusterAvailable=True", "NoWarnings=False"),
		conditionsYAML("Succeeded=True, observedGeneration: 2"),
		conditionsYAML("ready=True"),

		// The rest of these statuses is no sign, and so does not count against them.
		"phase: Running, ready: 0, state: {code: 3}",
		"phase: Running, " + conditionsYAML("NotReady=False", "Unavailable=False", "InComplete=False", "Progressing=False"),
		"phase: Running, " + conditionsYAML("Synced=False, reason: ReconcilePaused"),
		"phase: Running, " + conditionsYAML("Synced=False"+oldGeneration),

		// Ready and Available are trusted.
		"phase: Creating, ready: false, " + conditionsYAML("Ready=True", "BackupReady=False"),
		"phase: Creating, " + conditionsYAML("Available=True"),
	} {
		wantForStatus(t, status, isReady)
	}
}

func TestSignAgainstHoldsBackAStage(t *testing.T) {
	for status, wantCause := range map[string]string{
		"phase: Creating, message: no disk yet": "its phase is Creating: no disk yet" + adviceOfReadyWhen,
		"phase: Running, state: NotReady":       "its state is NotReady" + adviceOfReadyWhen,
		"status: pending-upgrade":               "its status is pending-upgrade" + adviceOfReadyWhen,
		"readyToUse: false":                     "it has readyToUse: false" + adviceOfReadyWhen,

		conditionsYAML("Accepted=True", "Programmed=Unknown, reason: Pending"): "it has Programmed=Unknown: Pending" + adviceOfReadyWhen,
		conditionsYAML("Programmed=True" + oldGeneration):                      isOutdated.cause,

		// A stage that waits for a backup must not start when the backup fails.
		"phase: Failed":                   "its phase is Failed",
		"status: error":                   "its status is error",
		conditionsYAML("Succeeded=False"): "it has Succeeded=False" + adviceOfReadyWhen,
	} {
		wantForStatus(t, status, notReady(wantCause))
		expect.Equal(t, status+" holds back a stage", holdsBackAStage(customResourceWithStatus(t, status)), true)
	}
}

// A broker with one pod down still serves, so its owner must keep repairing the later stages.
func TestDegradedChildThatServesHoldsBackNoStage(t *testing.T) {
	for status, wantCause := range map[string]string{
		conditionsYAML("AllReplicasReady=False", "ClusterAvailable=True"): "it has AllReplicasReady=False",
		"ready: true, " + conditionsYAML("BackupReady=Unknown"):           "it has BackupReady=Unknown",
		"ready: true, healthy: false":                                     "it has healthy: false",
	} {
		wantForStatus(t, status, notReady(wantCause+adviceOfReadyWhen))
		expect.Equal(t, status+" holds back a stage", holdsBackAStage(customResourceWithStatus(t, status)), false)
	}
}

// A good sign must not release the stage after a migration that has failed or is still running, nor
// the stage after a child that has never served.
func TestUnfinishedChildHoldsBackAStageDespiteAGoodSign(t *testing.T) {
	for _, status := range []string{
		"phase: Failed, " + conditionsYAML("PodRunning=False", "Completed=True"), // a Workflow of Argo
		"phase: Creating, " + conditionsYAML("ConfigValid=True"),
		"phase: Creating, " + conditionsYAML("StorageReady=True"),
		"phase: Running, " + conditionsYAML("Completed=False"),
		"phase: Running, " + conditionsYAML("DatabaseReady=False"),
		"phase: Running, healthy: false",
		conditionsYAML("Succeeded=Unknown", "PodsReady=True"),
		conditionsYAML("MigrationComplete=False", "DatabaseAvailable=True"),
		conditionsYAML("AllReplicasReady=False", "ConfigValid=True", "Synced=True"),
		conditionsYAML("DatabaseReady=False", "StorageReady=True"),
		conditionsYAML("ClusterAvailable=False", "SecretReady=True"),
		conditionsYAML("ClusterAvailable=False", "MetricsAvailable=True"),
		conditionsYAML("AllReplicasReady=False", "ClusterAvailable=True"+oldGeneration),
	} {
		expect.Equal(t, status+" holds back a stage", holdsBackAStage(customResourceWithStatus(t, status)), true)
	}
}

// Such a child may be healthy and have been in use for years, so its owner must keep working.
func TestStatusWithoutASignHoldsBackNoStage(t *testing.T) {
	for _, status := range []string{
		"observedGeneration: 2", "health: red", "ready: 3", "ingress: [{host: a}]",
		conditionsYAML("Initialized=True"), conditionsYAML("NotReady=False"), conditionsYAML("Degraded=False"),
	} {
		obj := customResourceWithStatus(t, status)

		expect.Equal(t, status, readinessOf(obj), hasNoSign)
		expect.Equal(t, status+" holds back a stage", holdsBackAStage(obj), false)
		expect.Equal(t, status+" with NoStatus", readinessOf(keep.With(obj, keep.NoStatus)), isReady)
	}
}

func TestGuessedFailureBesideAGoodSignHoldsBackNoStage(t *testing.T) {
	obj := customResourceWithStatus(t, "phase: Running, "+conditionsYAML("Degraded=True"))

	expect.Equal(t, "readiness", readinessOf(obj), notReady("it has Degraded=True"))
	expect.Equal(t, "holds back a stage", holdsBackAStage(obj), false)
}

// The phases of built-in kinds have their own meanings.
func TestBuiltInKindsNeedNoSign(t *testing.T) {
	for kind, status := range map[string]string{
		"v1 PersistentVolume":          "phase: Released",
		"networking.k8s.io/v1 Ingress": "loadBalancer: {}",
		"batch/v1 CronJob":             "active: [{name: a}]",

		"autoscaling/v2 HorizontalPodAutoscaler":                    conditionsYAML("AbleToScale=True"),
		"admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy": "observedGeneration: 2",
	} {
		checkReadiness(t, kind, noNamespace, readinessCases{"no sign": {status: status, want: isReady}})
	}
}

func TestListedKindsNeedNoStatus(t *testing.T) {
	for _, kind := range []string{
		"cloud.google.com/v1 BackendConfig", "networking.gke.io/v1beta1 FrontendConfig", "vpcresources.k8s.aws/v1beta1 SecurityGroupPolicy",
		"azmonitoring.coreos.com/v1 ServiceMonitor", "azmonitoring.coreos.com/v1 PodMonitor",
		"argoproj.io/v1alpha1 WorkflowTemplate", "argoproj.io/v1alpha1 ClusterWorkflowTemplate",
		"argoproj.io/v1alpha1 AnalysisTemplate", "argoproj.io/v1alpha1 ClusterAnalysisTemplate",
		"notification.toolkit.fluxcd.io/v1beta3 Alert", "notification.toolkit.fluxcd.io/v1beta3 Provider",
		"projectcalico.org/v3 NetworkPolicy", "projectcalico.org/v3 GlobalNetworkPolicy", "projectcalico.org/v3 NetworkSet",
		"linkerd.io/v1alpha2 ServiceProfile", "policy.linkerd.io/v1beta3 Server",
		"policy.linkerd.io/v1alpha1 AuthorizationPolicy", "policy.linkerd.io/v1alpha1 MeshTLSAuthentication",
		"kyverno.io/v2 PolicyException", "apiextensions.crossplane.io/v1 Composition", "apiextensions.crossplane.io/v1beta1 EnvironmentConfig",
		"opentelemetry.io/v1alpha1 Instrumentation", "autoscaling.k8s.io/v1 VerticalPodAutoscaler", "externaldns.k8s.io/v1alpha1 DNSEndpoint",
		"redis.redis.opstreelabs.in/v1beta2 Redis",
	} {
		expect.Equal(t, kind, readinessOf(newlyStored(kind)), isReady)
		expect.Equal(t, kind+" with a status", readinessOf(objectAtGeneration2(t, kind, "", "observedGeneration: 2")), isReady)
	}

	type VerticalPodAutoscaler struct{ typedKind[keeptest.SiteStatus] }
	autoscaler := &VerticalPodAutoscaler{}
	autoscaler.ResourceVersion = "1"
	expect.Equal(t, "a typed VerticalPodAutoscaler", readinessOf(autoscaler), isReady)
}

// The list must not make another project's kind ready just because it has the same name.
func TestKindsWithAListedNameStillWait(t *testing.T) {
	type Server struct{ typedKind[phaseStatus] }
	type Provider struct{ typedKind[keeptest.SiteStatus] }
	type Probe struct{ typedKind[keeptest.SiteStatus] }

	for _, obj := range []client.Object{&Server{}, &Provider{}, &Probe{}, newlyStored("pkg.crossplane.io/v1 Provider")} {
		obj.SetResourceVersion("1")
		keeptest.WantError(t, keep.Ready(obj), "keep.NoStatus")
	}
}

// typedConfig stands for another project's Go type that has no status.
type typedConfig struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
}

func (o *typedConfig) DeepCopyObject() runtime.Object { return new(*o) }

func TestGoTypeWithoutAStatusNeedsNoSign(t *testing.T) {
	keeptest.Must(t, keep.Ready(&typedConfig{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}}))
}

// Some controllers record each phase as a condition, and never reset it.
func TestReadyPhaseEndsARecordedFailure(t *testing.T) {
	checkReadiness(t, customKind, "shop", readinessCases{
		"phase":         {status: "phase: ready, " + conditionsYAML("failed=True"+earlier), want: isReady},
		"state":         {status: "state: Ready, " + conditionsYAML("Error=True"+earlier), want: isReady},
		"capital phase": {status: "phase: Ready, " + conditionsYAML("ready=True"+earlier, "syncError=True"+later), want: isReady},

		"only running": {status: "phase: Running, " + conditionsYAML("Failed=True"), want: notReady("it has Failed=True")},
		"degraded":     {status: "phase: ready, " + conditionsYAML("Degraded=True"), want: notReady("it has Degraded=True")},
		"the failure is for this generation": {
			status: "phase: ready, " + conditionsYAML("Failed=True, observedGeneration: 2"),
			want:   notReady("it has Failed=True"),
		},
	})
}

// If an expansion fails for lack of quota or space, Kubernetes retries and sets only Resizing.
func TestGrowingClaimIsNotReady(t *testing.T) {
	const wants2Gi, has1Gi = "resources: {requests: {storage: 2Gi}}", "phase: Bound, capacity: {storage: 1Gi}, "
	resizing := conditionsYAML("Resizing=True")
	checkReadiness(t, pvcKind, noNamespace, readinessCases{
		"resizing": {
			spec: wants2Gi, status: has1Gi + resizing,
			want: notReady("its volume has 1Gi instead of 2Gi: it is being expanded; if that lasts, its events say why"),
		},
		"grown":           {spec: wants2Gi, status: "capacity: {storage: 2Gi}, " + resizing, want: isReady},
		"waits for a pod": {spec: wants2Gi, status: has1Gi + conditionsYAML("Resizing=True", "FileSystemResizePending=True"), want: isReady},
		"waits for a node": {
			spec: wants2Gi, status: has1Gi + "allocatedResourceStatuses: {storage: NodeResizePending}, " + resizing, want: isReady,
		},
	})

	expect.Equal(t, "holds back a stage", holdsBackAStage(objectAtGeneration2(t, pvcKind, wants2Gi, has1Gi+resizing)), false)
}
