// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// workloadsYAML returns the documents of workloads.yaml: the operator, its account, and the others.
func workloadsYAML(t *testing.T) []string {
	t.Helper()
	return strings.Split(readTestdata(t, "workloads.yaml"), "\n---\n")
}

const podOfCronJob = "spec.jobTemplate.spec.template.spec"

// serviceAccount.name reaches each workload with the operator's account, if Helm can change it.
func TestAccountOfOtherWorkloads(t *testing.T) {
	t.Parallel()
	chart := newChart(t, workloadsYAML(t)...)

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
	chart := newChart(t, workloadsYAML(t)...)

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

// helm template knows no earlier release, so even a pre-upgrade hook gets the new account.
func TestAccountOfPreUpgradeHookWithoutARelease(t *testing.T) {
	t.Parallel()
	const hook = `
apiVersion: batch/v1
kind: CronJob
metadata: {name: hook, namespace: backup-system, annotations: {helm.sh/hook: "post-install,pre-upgrade"}}
spec: {jobTemplate: {spec: {template: {spec: {serviceAccountName: own, containers: [{name: a, image: a}]}}}}}`
	chart := newChart(t, workloadsYAML(t)[0], workloadsYAML(t)[1], hook)

	release := chart.render(t, "serviceAccount: {name: renamed}")

	release.wantFields(t, "CronJob no/hook", podOfCronJob, "serviceAccountName: renamed")
}
