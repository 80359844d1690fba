// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	keepreadiness "github.com/wherry-dev/wherry/controller/keep/internal/readiness"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A few kinds report their health in a field of their own. Each case below is a status of such a
// kind, with one of these effects on the child's owner.
const (
	ownerIsReady = "the owner is ready"
	ownerWorksOn = "the owner is not ready, and applies its later stages, but does not prune"
	ownerPrunes  = "the owner is not ready, but applies its later stages and prunes"
	ownerWaits   = "the owner is not ready, and its later stages wait"
)

const (
	crunchyKind       = "postgres-operator.crunchydata.com/v1beta1 PostgresCluster"
	elasticsearchKind = "elasticsearch.k8s.elastic.co/v1 Elasticsearch"
	rolloutKind       = "argoproj.io/v1alpha1 Rollout"
	tenantKind        = "minio.min.io/v2 Tenant"
	cnpgDatabaseKind  = "postgresql.cnpg.io/v1 Database"
)

func effectOnOwner(child client.Object) string {
	switch isDegraded, err := keepreadiness.CheckStage(child); {
	case keep.Ready(child) == nil:
		return ownerIsReady
	case err != nil:
		return ownerWaits
	case isDegraded:
		return ownerWorksOn
	}
	return ownerPrunes
}

func checkEffects(t *testing.T, kind, spec string, effectByStatus map[string]string) {
	t.Helper()
	for status, want := range effectByStatus {
		expect.Equal(t, kind+" with {"+status+"}", effectOnOwner(objectAtGeneration2(t, kind, spec, status)), want)
	}
}

// A Rollout is Available while its old pods serve, and those still need their old ConfigMap.
func TestRolloutHoldsBackPruningUntilItIsPromoted(t *testing.T) {
	available := `observedGeneration: "2", ` + conditionsYAML("Available=True")
	updating, promoted := available+", stableRS: old, currentPodHash: new", available+", stableRS: new, currentPodHash: new"
	checkEffects(t, rolloutKind, "", map[string]string{
		"phase: Healthy, " + promoted: ownerIsReady,
		available:                     ownerIsReady,

		"phase: Progressing, " + updating: ownerWaits,
		"phase: Paused, " + updating:      ownerWaits,
		"phase: Degraded, " + updating:    ownerWaits,
		"phase: Paused, " + available:     ownerWaits,

		"phase: Paused, " + promoted:      ownerPrunes,
		"phase: Progressing, " + promoted: ownerPrunes,

		"phase: Degraded, message: InvalidSpec, " + promoted:     ownerWaits,
		"phase: Progressing, stableRS: new, currentPodHash: new": ownerWaits, // its first pods are starting
		`phase: Healthy, observedGeneration: "1"`:                ownerWaits,
	})
}

func TestHealthOfElasticsearch(t *testing.T) {
	checkEffects(t, elasticsearchKind, "", map[string]string{
		"phase: Ready, health: green":  ownerIsReady,
		"phase: Ready, health: yellow": ownerIsReady,

		"phase: Ready, health: red":     ownerWorksOn,
		"phase: Ready, health: unknown": ownerWorksOn,

		"phase: ApplyingChanges, health: green, " + conditionsYAML("ReconciliationComplete=False"): ownerWorksOn,

		"phase: ApplyingChanges, health: unknown": ownerWaits,
		"phase: ApplyingChanges":                  ownerWaits,

		// Its operator has rejected a change, so the pods still need their old configuration.
		"phase: Invalid, health: green": ownerWaits,
		"phase: Invalid, health: red":   ownerWaits,
	})
}

func TestHealthOfCrunchysCluster(t *testing.T) {
	const threeInstances = "instances: [{name: a, replicas: 2}, {name: b}]"
	const allUp = "instances: [{replicas: 2, readyReplicas: 2}, {replicas: 1, readyReplicas: 1}], "
	backups := conditionsYAML("PGBackRestRepoHostReady=True")
	checkEffects(t, crunchyKind, threeInstances, map[string]string{
		allUp + backups: ownerIsReady,

		allUp + conditionsYAML("PGBackRestRepoHostReady=False"):    ownerWorksOn,
		"instances: [{replicas: 2, readyReplicas: 2}], " + backups: ownerWorksOn,

		"instances: [{replicas: 2}, {replicas: 1}], " + backups: ownerWaits,
		backups: ownerWaits,
	})
	checkEffects(t, crunchyKind, threeInstances+", shutdown: true", map[string]string{backups: ownerPrunes})
}

func TestHealthOfZalandosCluster(t *testing.T) {
	checkEffects(t, "acid.zalan.do/v1 postgresql", "", map[string]string{
		"PostgresClusterStatus: Running":      ownerIsReady,
		"PostgresClusterStatus: Updating":     ownerWorksOn,
		"PostgresClusterStatus: UpdateFailed": ownerWorksOn,
		"PostgresClusterStatus: SyncFailed":   ownerWorksOn,
		"PostgresClusterStatus: Creating":     ownerWaits,
		"PostgresClusterStatus: CreateFailed": ownerWaits,
		`PostgresClusterStatus: ""`:           ownerWaits,
	})
}

func TestHealthOfCloudNativePGsDatabase(t *testing.T) {
	checkEffects(t, cnpgDatabaseKind, "", map[string]string{
		"applied: true, observedGeneration: 2":               ownerIsReady,
		"message: waiting for the cluster to become primary": ownerPrunes,
		"message: waiting for a stable primary instance":     ownerWaits,
		"applied: false":                       ownerWaits,
		"applied: true, observedGeneration: 1": ownerWaits,
		"":                                     ownerWaits,
	})
}

func TestHealthOfInnoDBCluster(t *testing.T) {
	// Crunchy has a list under the same name as this number.
	checkEffects(t, "mysql.oracle.com/v2 InnoDBCluster", "instances: 3", map[string]string{
		"cluster: {status: ONLINE}":           ownerIsReady,
		"cluster: {status: ONLINE_PARTIAL}":   ownerWorksOn,
		"cluster: {status: ONLINE_UNCERTAIN}": ownerWorksOn,
		"cluster: {status: PENDING}":          ownerWaits,
		"cluster: {status: NO_QUORUM}":        ownerWaits,
		"kopf: {progress: {}}":                ownerWaits,
	})
}

func TestHealthOfMinIOsTenant(t *testing.T) {
	checkEffects(t, tenantKind, "", map[string]string{
		"currentState: Initialized, healthStatus: green": ownerIsReady,

		"currentState: Initialized, healthStatus: yellow":                     ownerWorksOn,
		"currentState: Initialized":                                           ownerWorksOn,
		"currentState: Pool Decommissioning Not Allowed, healthStatus: green": ownerWorksOn,

		"currentState: Initialized, healthStatus: red": ownerWaits,

		// The health is stale while no pod answers. In other states, the operator reports 0 pods in any case.
		"currentState: Initialized, healthStatus: green, availableReplicas: 0":      ownerWaits,
		"currentState: Initialized, healthStatus: green, availableReplicas: 4":      ownerIsReady,
		"currentState: Restarting MinIO, healthStatus: green, availableReplicas: 0": ownerWorksOn,

		"currentState: Provisioning MinIO Statefulset": ownerWaits,
	})
}

// The pod on a dead node stays unavailable until somebody deletes the Node.
func TestDaemonSetServesWithMostOfItsPods(t *testing.T) {
	const fourNodes = currentGeneration + "desiredNumberScheduled: 4, "
	checkEffects(t, daemonSetKind, "", map[string]string{
		fourNodes + "updatedNumberScheduled: 4, numberAvailable: 4": ownerIsReady,
		fourNodes + "updatedNumberScheduled: 4, numberAvailable: 3": ownerWorksOn,
		fourNodes + "updatedNumberScheduled: 4, numberAvailable: 2": ownerWaits,
		fourNodes + "updatedNumberScheduled: 1, numberAvailable: 3": ownerWaits,

		"observedGeneration: 1, desiredNumberScheduled: 4, updatedNumberScheduled: 4, numberAvailable: 3": ownerWaits,
	})
}

func TestKnownKindsNameTheirField(t *testing.T) {
	for _, test := range []struct{ kind, status, wantCause string }{
		{rolloutKind, "phase: Paused, message: CanaryPauseStep", "its phase is Paused: CanaryPauseStep"},
		{elasticsearchKind, "phase: Ready, health: red", "its health is red"},
		{cnpgDatabaseKind, "applied: false, message: no such role", "its field applied is false: no such role"},
		{cnpgDatabaseKind, "applied: false, observedGeneration: 1, message: no such role", "its last change has not been applied: no such role"},
		{"example.com/v1 Database", "observedGeneration: 1, message: all is well", isOutdated.cause},
		{crunchyKind, "instances: [{replicas: 1}]", "none of its instances is ready"},
		{tenantKind, "currentState: Restarting MinIO, healthStatus: green", "its currentState is Restarting MinIO"},
	} {
		expect.Equal(t, test.kind, readinessOf(objectAtGeneration2(t, test.kind, "", test.status)), notReady(test.wantCause))
	}
}

// Another project's kind may have the same name and fields, with other meanings.
func TestKnownKindsAreMatchedByGroup(t *testing.T) {
	for kind, status := range map[string]string{
		"PostgresCluster": "phase: Running, instances: [{name: a, role: primary}]",
		"Elasticsearch":   "phase: Ready, health: good",
		"Rollout":         "phase: Done, " + conditionsYAML("Available=True"),
	} {
		checkEffects(t, "example.com/v1 "+kind, "", map[string]string{status: ownerIsReady})
	}

	type PostgresCluster struct{ typedKind[phaseStatus] }
	typed := &PostgresCluster{ResourceVersion: "1", Status: phaseStatus{Phase: "Running"}}
	expect.Equal(t, "another project's Go type", effectOnOwner(typed), ownerIsReady)
}

func TestRulesOverrideTheHealthOfAKnownKind(t *testing.T) {
	red := objectAtGeneration2(t, elasticsearchKind, "", "phase: Ready, health: red")

	expect.Equal(t, "with ReadyWhen", effectOnOwner(keep.With(red, keep.ReadyWhen("status.phase=Ready"))), ownerIsReady)
	expect.Equal(t, "with NoStatus", effectOnOwner(keep.With(red, keep.NoStatus)), ownerIsReady)
}

// Like Ready=False, these speak of the whole object, so a part that is ready does not show that it serves.
func TestChildThatCallsItselfNotReadyHoldsBackAStage(t *testing.T) {
	checkEffects(t, "example.com/v1 Database", "", map[string]string{
		"ready: false, " + conditionsYAML("SecretReady=True"):        ownerWaits,
		"readyToUse: false, " + conditionsYAML("SourceReady=True"):   ownerWaits,
		"readyToUse: false, phase: Bound":                            ownerWaits,
		conditionsYAML("ready=False", "StorageReady=True"):           ownerWaits,
		"healthy: false, " + conditionsYAML("ClusterAvailable=True"): ownerWorksOn,
	})
}

// The old pods of a degraded child still need their ConfigMap, because its rollout may be under way or
// rejected. The later stages must be repaired all the same.
func TestDegradedChildHoldsBackPruning(t *testing.T) {
	for _, conditionType := range []string{"AllReplicasReady", "ConfigValid"} {
		t.Run(conditionType, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.Scheme().AddKnownTypes(keeptest.SiteKind.GroupVersion(), &keeptest.SiteList{})
			set := keeptest.NewSet("site", &corev1.ConfigMapList{}, &keeptest.SiteList{})
			apply := func(version string, health metav1.ConditionStatus) error {
				f.MutateResponse = func(obj client.Object) {
					if child, isSite := obj.(*keeptest.Site); isSite && child.Name == "db" {
						child.Status.ObservedGeneration = child.Generation
						child.Status.Conditions = []metav1.Condition{{Type: "ClusterAvailable", Status: "True"}, {Type: conditionType, Status: health}}
					}
				}
				first := []client.Object{keeptest.ConfigMap("config-" + version), keeptest.SiteNamed("db")}
				return set.ApplyStages(f.Context, f, f.Site, first, []client.Object{keeptest.ConfigMap("later-" + version)})
			}
			keeptest.Must(t, apply("1", metav1.ConditionTrue))

			keeptest.WantError(t, apply("2", metav1.ConditionFalse), conditionType+"=False")
			f.WantConfigMaps("config-1", "config-2", "later-1", "later-2")

			keeptest.Must(t, apply("2", metav1.ConditionTrue))
			f.WantConfigMaps("config-2", "later-2")
		})
	}
}

// The owner is woken only by the child that it reports, so that must be the one that holds back pruning.
func TestDegradedChildIsReportedBeforeOneThatHoldsBackNothing(t *testing.T) {
	withoutSign := customResourceWithStatus(t, "observedGeneration: 2")
	degraded := customResourceWithStatus(t, conditionsYAML("AllReplicasReady=False", "ClusterAvailable=True"))

	expect.Contains(t, "error", keep.Ready(withoutSign, degraded).Error(), "AllReplicasReady=False")
}
