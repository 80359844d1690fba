// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests cover which ConfigMaps and Secrets a plain Apply spares for the old pods of a rollout.

// Nothing watches the Deployment here, and the work returns nil, so only a poll can finish the pruning.
func TestConfigMapOfOldPodsSurvivesABadRollout(t *testing.T) {
	f := newFixture(t)
	rollOut := func(text string) (poll time.Duration) {
		result, err := keep.Status(t.Context(), liveClient, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
			configMap := f.versionedConfigMap(text)
			return ctrl.Result{}, defaultSet.Apply(ctx, liveClient, site, configMap, deploymentWithEnvFrom(site, configMap.Name))
		})
		f.must(err)
		return result.RequeueAfter
	}
	rollOut("hello")
	f.reportRollout(f.site.Name, rolloutComplete)

	expect.Equal(t, "poll just after the change", rollOut("crashes"), 10*time.Second)
	for _, state := range []string{rolloutInProgress, rolloutTimedOut} {
		f.reportRollout(f.site.Name, state)
		rollOut("crashes")
		f.wantExists(f.versionedConfigMap("hello"))
	}

	rollOut("works")
	f.reportRollout(f.site.Name, rolloutComplete)
	expect.Equal(t, "poll after the rollout", rollOut("works"), 0)
	f.wantGone(f.versionedConfigMap("hello"))
	f.wantGone(f.versionedConfigMap("crashes"))
}

func TestWhatIsSparedForOldPods(t *testing.T) {
	const (
		oldPods       = `{"observedGeneration":1,"replicas":2,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1}`
		availablePods = `{"observedGeneration":1,"replicas":2,"readyReplicas":2,"availableReplicas":2}`
		crashingPods  = `{"observedGeneration":1,"replicas":1,"updatedReplicas":1}`
		oldNodes      = `{"observedGeneration":1,"desiredNumberScheduled":2,"updatedNumberScheduled":1}`
	)
	withVolume := func(volume string) manifest { return deploymentYAML.with(podSpec+".volumes", "["+volume+"]") }
	withEnv := func(field, source string) manifest {
		return deploymentYAML.with(firstContainer+"."+field, "["+source+"]")
	}

	// The omitted ConfigMap and Secret are both named "login".
	for name, test := range map[string]struct {
		workload                  manifest
		status                    string
		wantConfigMap, wantSecret bool
	}{
		"a Deployment":  {workload: deploymentYAML, status: oldPods, wantConfigMap: true, wantSecret: true},
		"a StatefulSet": {workload: statefulSetYAML, status: oldPods, wantConfigMap: true, wantSecret: true},
		"a DaemonSet": {
			workload: deploymentYAML.with("kind", "DaemonSet").without("spec.replicas"), status: oldNodes, wantConfigMap: true, wantSecret: true,
		},
		"an unrelated volume of that name": {
			workload: withVolume("{name: login, emptyDir: {}}"), status: oldPods, wantConfigMap: true, wantSecret: true,
		},

		// The new pods must not load the settings that the user has removed.
		"an optional ConfigMap": {
			workload: withEnv("envFrom", "{configMapRef: {name: login, optional: true}}"), status: oldPods, wantSecret: true,
		},
		"an optional volume": {
			workload: withVolume("{name: a, secret: {secretName: login, optional: true}}"), status: oldPods, wantConfigMap: true,
		},
		"an optional key": {
			workload: withEnv("env", "{name: A, valueFrom: {secretKeyRef: {name: login, key: a, optional: true}}}"),
			status:   oldPods, wantConfigMap: true,
		},

		// No rollout is under way in these, so the pruning would never happen.
		"no controller":      {workload: statefulSetYAML, status: "{}"},
		"only new pods":      {workload: deploymentYAML, status: crashingPods},
		"a ready ReplicaSet": {workload: deploymentYAML.with("kind", "ReplicaSet").with("spec.replicas", "2"), status: availablePods},
		"OnDelete":           {workload: statefulSetYAML.with("spec.updateStrategy", "{type: OnDelete}"), status: availablePods},
		"a partition":        {workload: statefulSetYAML.with("spec.updateStrategy", "{rollingUpdate: {partition: 2}}"), status: availablePods},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			set := childSet(&corev1.ConfigMapList{}, &corev1.SecretList{}, &corev1.ServiceList{},
				&appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &appsv1.DaemonSetList{}, &appsv1.ReplicaSetList{})
			workload, configMap, secret, service := f.object(test.workload), f.configMap("login", "x"), f.object(secretYAML), f.object(serviceYAML)
			f.must(set.Apply(t.Context(), liveClient, f.site, workload, configMap, secret, service))
			f.patchStatus(workload, test.status)

			f.must(set.Apply(t.Context(), liveClient, f.site, f.object(test.workload)))

			expect.Equal(t, "the ConfigMap exists", f.exists(configMap), test.wantConfigMap)
			expect.Equal(t, "the Secret exists", f.exists(secret), test.wantSecret)
			f.wantGone(service)
		})
	}
}

// The status of a StatefulSet that has just replaced another counts no pods, although they are running.
func TestConfigMapSurvivesTheReplacementOfAStatefulSet(t *testing.T) {
	harness.Need(t, harness.Collector)
	f := newFixture(t)
	f.must(f.applyChildren(f.configMap("old", "x"), keep.With(f.object(statefulSetYAML), keep.Replace)))
	f.patchStatus(f.getStatefulSet(), `{"observedGeneration":1,"replicas":2,"updatedReplicas":2,"readyReplicas":2,"availableReplicas":2}`)
	f.create(&corev1.Pod{
		Namespace: f.ns, Name: "db-0", Labels: map[string]string{"app": "db"},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "db:1"}}},
	})

	f.waitUntilTrue("the StatefulSet is replaced", func() bool {
		err := f.applyStatefulSet("2Gi")
		f.must(ignoreChildDeleting(err))
		return err == nil
	})

	f.wantConfigMaps("old=x")
}

// KeepGoing prunes although the Deployment was refused, but all its pods still need the old ConfigMap.
func TestConfigMapSurvivesARefusedRollout(t *testing.T) {
	f := newFixture(t)
	set := defaultSet
	set.KeepGoing = true
	f.must(f.applyChildren(f.configMap("old", "x"), f.object(deploymentYAML)))

	err := set.Apply(t.Context(), liveClient, f.site, f.object(deploymentYAML.with("spec.replicas", "-1")))

	f.wantState(err, "Stalled/Refused")
	f.wantConfigMaps("old=x")
}
