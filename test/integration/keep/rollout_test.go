// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// These tests cover when ApplyStages moves on and prunes while a Deployment rolls out. The test
// server has no Deployment controller, so the tests write these states into the status themselves.
const (
	rolloutComplete   = `"replicas":1,"updatedReplicas":1,"conditions":null`
	rolloutInProgress = `"replicas":2` // the old pod still runs beside the new one
	rolloutTimedOut   = `"replicas":2,
		"conditions":[{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded"}]`
)

// reportRollout sets the state of the named Deployment's current generation, with one available
// pod.
func (f *fixture) reportRollout(name, state string) {
	f.Helper()
	deployment := &appsv1.Deployment{ObjectMeta: f.named(name)}
	f.reload(deployment)
	const format = `{"observedGeneration":%d,"readyReplicas":1,"availableReplicas":1,%s}`
	f.patchStatus(deployment, fmt.Sprintf(format, deployment.Generation, state))
}

// Until a stage is ready, later stages are not applied, and nothing is pruned.
func TestStages(t *testing.T) {
	f := newFixture(t)
	applyStages := func(image, configMapName string) error {
		return defaultSet.ApplyStages(t.Context(), liveClient, f.site,
			stage{f.object(deploymentYAML.with(firstContainer+".image", image))},
			nil, // an empty stage is always ready
			stage{f.configMap(configMapName, image)})
	}

	// The ConfigMap waits for the first rollout.
	f.wantError(applyStages("web:1", "one"), "Deployment web is not ready")
	f.wantNoConfigMaps()

	f.reportRollout("web", rolloutComplete)
	f.must(applyStages("web:1", "one"))
	f.wantConfigMaps("one=web:1")

	// The old ConfigMap stays while the second rollout is pending, and when it has failed.
	f.wantError(applyStages("web:2", "two"), "has not seen the last change")
	f.reportRollout("web", rolloutTimedOut)
	f.wantStalled(applyStages("web:2", "two"), "ChildFailed", "exceeded its deadline")
	f.wantConfigMaps("one=web:1")

	f.reportRollout("web", rolloutComplete)
	f.must(applyStages("web:2", "two"))
	f.wantConfigMaps("two=web:2")
}

// Pruning does not wait for the last stage, whose children may need a port or volume of an old one.
func TestLastStagePrunesBeforeItIsReady(t *testing.T) {
	f := newFixture(t)
	f.must(f.applyChildren(f.configMap("old", "1")))
	lastStage := stage{f.configMap("new", "2"), f.object(deploymentYAML)}

	err := defaultSet.ApplyStages(t.Context(), liveClient, f.site, lastStage)

	f.wantState(err, "Reconciling/ChildNotReady")
	f.wantConfigMaps("new=2")
}

// With an empty last stage, the ConfigMap that the old pods use stays until a rollout succeeds.
func TestEmptyLastStageDelaysThePruning(t *testing.T) {
	for _, keepGoing := range []bool{false, true} {
		t.Run(fmt.Sprint("KeepGoing=", keepGoing), func(t *testing.T) {
			f := newFixture(t)
			set := childSet(&corev1.ConfigMapList{}, &appsv1.DeploymentList{})
			set.KeepGoing = keepGoing
			rollOut := func(text string) error {
				configMap := f.versionedConfigMap(text)
				deployment := deploymentWithEnvFrom(f.site, configMap.Name)
				var emptyStage stage
				return set.ApplyStages(t.Context(), liveClient, f.site, stage{configMap, deployment}, emptyStage)
			}

			// The first version rolls out.
			f.wantState(rollOut("hello"), "Reconciling/ChildNotReady")
			f.reportRollout(f.site.Name, rolloutComplete)
			f.must(rollOut("hello"))

			// The second version never becomes ready, so the first ConfigMap stays.
			f.wantState(rollOut("crashes"), "Reconciling/ChildNotReady")
			f.reportRollout(f.site.Name, rolloutInProgress)
			f.wantState(rollOut("crashes"), "Reconciling/ChildNotReady")
			f.reportRollout(f.site.Name, rolloutTimedOut)
			f.wantState(rollOut("crashes"), "Stalled/ChildFailed")
			f.wantExists(f.versionedConfigMap("hello"))

			// Only when the third version is ready are the earlier ConfigMaps pruned.
			f.wantState(rollOut("works"), "Reconciling/ChildNotReady")
			f.wantExists(f.versionedConfigMap("hello"))
			f.reportRollout(f.site.Name, rolloutComplete)
			f.must(rollOut("works"))
			f.wantGone(f.versionedConfigMap("hello"))
			f.wantGone(f.versionedConfigMap("crashes"))
			f.wantExists(f.versionedConfigMap("works"))
		})
	}
}

// versionedConfigMap builds a ConfigMap that has a hash of its text in its name.
func (f *fixture) versionedConfigMap(text string) *corev1.ConfigMap {
	hash := sha256.Sum256([]byte(text))
	return f.configMap(fmt.Sprintf("%s-%x", f.site.Name, hash[:4]), text)
}

// deploymentWithEnvFrom builds a Deployment that is named after site, and uses a ConfigMap.
func deploymentWithEnvFrom(site *Site, configMapName string) *appsv1.Deployment {
	deployment := deploymentFor(site)
	source := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: configMapName}}
	deployment.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: source}}
	return deployment
}
