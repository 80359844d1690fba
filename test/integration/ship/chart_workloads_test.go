// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// workloadsYAML returns the documents of workloads.yaml: the operator, its account, and the others.
func workloadsYAML(t *testing.T) []string {
	t.Helper()
	return strings.Split(readTestdata(t, "workloads.yaml"), "\n---\n")
}

// Neither value changes an immutable field, so an existing release can be upgraded with them.
func TestUpgradeWithOtherWorkloads(t *testing.T) {
	t.Parallel()
	chart := newChart(t, workloadsYAML(t)...)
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

	operator, account := workloadsYAML(t)[0], workloadsYAML(t)[1]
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
}
