// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// workloadsYAML returns an operator, and other workloads with its image and its account. A real API
// server accepts them all.
func workloadsYAML() []string {
	const operator = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: backup-controller-manager, namespace: backup-system}
spec:
  selector: {matchLabels: {a: b}}
  template:
    metadata: {labels: {a: b}}
    spec:
      serviceAccountName: own
      initContainers:
      - {name: migrate, image: "backup:v1"}
      - {name: older, image: "backup:v0"}
      containers:
      - {name: helper, image: "backup:v1", imagePullPolicy: Always}
      - {name: manager, image: "backup:v1"}`

	pod := func(account string) string {
		return `{restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], ` + account + "}"
	}
	job := func(account string) string { return "{template: {spec: " + pod(account) + "}}" }
	cronJob := func(account string) string { return "{schedule: '@daily', jobTemplate: {spec: " + job(account) + "}}" }
	manifest := func(version, kind, metadata, spec string) string {
		return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {%s}\nspec: %s", version, kind, metadata, spec)
	}

	const own = "serviceAccountName: own"
	return []string{
		operator,
		"{apiVersion: v1, kind: ServiceAccount, metadata: {name: own, namespace: backup-system}}",
		manifest("v1", "Pod", "name: plain, namespace: backup-system", pod(own)),
		manifest("v1", "Pod", "name: hook, namespace: backup-system, annotations: {helm.sh/hook: test}", pod(own)),
		manifest("batch/v1", "Job", "name: plain, namespace: backup-system", job(own)),
		manifest("batch/v1", "Job", "name: hook, namespace: backup-system, annotations: {helm.sh/hook: test}", job(own)),
		manifest("batch/v1", "CronJob", "name: plain, namespace: backup-system", cronJob(own)),
		manifest("batch/v1", "CronJob", "name: alias, namespace: backup-system", cronJob("serviceAccount: own")),
		manifest("batch/v1", "CronJob", "name: other, namespace: backup-system", cronJob("serviceAccountName: other")),
		manifest("batch/v1", "CronJob", "name: none, namespace: backup-system", cronJob("")),
		manifest("batch/v1", "CronJob", "name: plain, namespace: default", cronJob(own)),
	}
}

const podOfCronJob = "spec.jobTemplate.spec.template.spec"

// serviceAccount.name reaches each workload with the operator's account, if Helm can change it.
func TestAccountOfOtherWorkloads(t *testing.T) {
	t.Parallel()
	chart := newChart(t, workloadsYAML()...)

	release := chart.render(t, "serviceAccount: {name: renamed}")

	release.wantFields(t, "CronJob no/plain", podOfCronJob, "serviceAccountName: renamed")
	release.wantFields(t, "CronJob no/alias", podOfCronJob, "serviceAccountName: renamed")
	release.wantFields(t, "Job no/hook", podSpec, "serviceAccountName: renamed")
	release.wantFields(t, "Pod no/hook", "spec", "serviceAccountName: renamed")

	release.wantFields(t, "Job no/plain", podSpec, "serviceAccountName: own")
	release.wantFields(t, "Pod no/plain", "spec", "serviceAccountName: own")
	release.wantFields(t, "CronJob no/other", podOfCronJob, "serviceAccountName: other")
	release.wantFields(t, "CronJob no/none", podOfCronJob, "serviceAccountName: null")
	release.wantFields(t, "CronJob default/plain", podOfCronJob, "serviceAccountName: own")
}

// manager.image reaches the containers with the operator's image, but only in the operator's pod.
func TestImageOfOtherContainers(t *testing.T) {
	t.Parallel()
	chart := newChart(t, workloadsYAML()...)

	release := chart.render(t, "manager: {image: {repository: private, tag: v2, pullPolicy: Never}}")

	got := map[string]string{}
	for _, list := range []string{".initContainers", ".containers"} {
		for _, container := range find(release[deployment].Object, podSpec+list) {
			got[textAt(container, "name")] = textAt(container, "image") + "," + textAt(container, "imagePullPolicy")
		}
	}
	expect.Equal(t, "images and pull policies", got, map[string]string{
		"manager": "private:v2,Never",
		"migrate": "private:v2,Never",
		"helper":  "private:v2,Always",
		"older":   "backup:v0,",
	})
	release.wantFields(t, "Job no/plain", podSpec+".containers", `image: "backup:v1"`)
	release.wantFields(t, "CronJob no/plain", podOfCronJob+".containers", `image: "backup:v1"`)
}

// Neither value changes an immutable field, so an existing release can be upgraded with them.
func TestUpgradeWithOtherWorkloads(t *testing.T) {
	t.Parallel()
	chart := newChart(t, workloadsYAML()...)
	cluster := startSimulatedAKS(t)
	cluster.install(t, chart)

	harness.Must(t, cluster.helm(t, "upgrade", chart.dir(), "--set=serviceAccount.name=renamed,manager.image.tag=v2"))

	var cronJob batchv1.CronJob
	harness.Must(t, cluster.client.Get(t.Context(), client.ObjectKey{Namespace: "operator", Name: "plain"}, &cronJob))
	expect.Equal(t, "account of the CronJob", cronJob.Spec.JobTemplate.Spec.Template.Spec.ServiceAccountName, "renamed")
}

// A pre-upgrade hook runs before Helm renames the account, so it must use the one that exists then.
func TestAccountOfPreUpgradeHook(t *testing.T) {
	t.Parallel()
	// Helm would wait for a Job, which nothing runs here.
	const hook = `
apiVersion: batch/v1
kind: CronJob
metadata: {name: hook, namespace: backup-system, annotations: {helm.sh/hook: "post-install,pre-upgrade"}}
spec:
  schedule: "@daily"
  jobTemplate: {spec: {template: {spec: {serviceAccountName: own, restartPolicy: Never, containers: [{name: a, image: a}]}}}}`
	const accountAsHook = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: own, namespace: backup-system, annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-weight: "-1"}}`

	operator, account := workloadsYAML()[0], workloadsYAML()[1]
	plain := newChart(t, operator, account, hook)
	withEarlyAccount := newChart(t, operator, accountAsHook, hook)
	cluster := startSimulatedAKS(t)
	cluster.install(t, plain)

	for _, step := range []struct {
		name        string
		chart       testChart
		value, want string
	}{
		{name: "first rename", chart: plain, value: "first", want: "own"},
		{name: "same name", chart: plain, value: "first", want: "first"},
		{name: "second rename", chart: plain, value: "second", want: "first"},
		{name: "the account is a hook", chart: withEarlyAccount, value: "third", want: "third"},
	} {
		harness.Must(t, cluster.helm(t, "upgrade", step.chart.dir(), "--set=serviceAccount.name="+step.value))

		var stored batchv1.CronJob
		harness.Must(t, cluster.client.Get(t.Context(), client.ObjectKey{Namespace: "operator", Name: "hook"}, &stored))
		expect.Equal(t, step.name+": account of the hook", stored.Spec.JobTemplate.Spec.Template.Spec.ServiceAccountName, step.want)
	}

	release := plain.render(t, "serviceAccount: {name: renamed}")
	release.wantFields(t, "CronJob no/hook", podOfCronJob, "serviceAccountName: renamed")
}
