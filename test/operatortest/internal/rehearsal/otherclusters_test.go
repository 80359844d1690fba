// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The operator inherits no variable that leads to another cluster, but Options.Env can set one.
func TestVariablesOfOtherClusters(t *testing.T) {
	for _, name := range []string{
		"KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT", "HELM_KUBEAPISERVER", "HELM_KUBEASGROUPS", "HELM_KUBEASUSER",
		"HELM_KUBECAFILE", "HELM_KUBECONTEXT", "HELM_KUBEINSECURE_SKIP_TLS_VERIFY", "HELM_KUBETLS_SERVER_NAME", "HELM_KUBETOKEN",
		"HELM_KUBE_VERSION",
	} {
		t.Setenv(name, "marked-in-shell")
	}
	const unrelated = "HELM_KUBE_VERSION=marked-in-shell"
	fromConfigMap := &corev1.EnvVarSource{ConfigMapKeyRef: &corev1.ConfigMapKeySelector{Key: "host"}}

	for name, tc := range map[string]struct {
		inOptions   []string
		inManifests []corev1.EnvVar
		want        []string
	}{
		"inherited":   {want: []string{unrelated}},
		"valueFrom":   {inManifests: []corev1.EnvVar{{Name: "HELM_KUBETOKEN", ValueFrom: fromConfigMap}}, want: []string{unrelated}},
		"Options.Env": {inOptions: []string{"HELM_KUBETOKEN=marked-in-test"}, want: []string{"HELM_KUBETOKEN=marked-in-test", unrelated}},
	} {
		rehearsal := notStarted(t, Options{Env: tc.inOptions})
		rehearsal.project.Pod.Container.Env = tc.inManifests

		environment := environmentOfOperator(t, rehearsal)

		marked := slices.DeleteFunc(environment, func(entry string) bool { return !strings.Contains(entry, "=marked-in-") })
		expect.Equal(t, name, marked, tc.want)
	}
}

// Only make run leaves the operator the real home directory, but a test can choose one.
func TestHomeOfTheOperator(t *testing.T) {
	for name, tc := range map[string]struct {
		options Options
		want    string // "" for a temporary one
	}{
		"test":        {},
		"make run":    {options: Options{Interactive: true}, want: os.Getenv("HOME")},
		"Options.Env": {options: Options{Env: []string{"HOME=/chosen"}}, want: "/chosen"},
	} {
		rehearsal := notStarted(t, tc.options)

		environment := environmentOfOperator(t, rehearsal)

		homes := slices.DeleteFunc(environment, func(entry string) bool { return !strings.HasPrefix(entry, "HOME=") })
		expect.Equal(t, name, homes, []string{"HOME=" + cmp.Or(tc.want, filepath.Join(rehearsal.tempDir, "home"))})
	}
}

// environmentOfOperator runs an operator that only saves its environment, and returns that, sorted.
func environmentOfOperator(t *testing.T, r *Rehearsal) []string {
	t.Helper()
	const program = `package main; import ("os"; "strings")
func main() { os.WriteFile("output", []byte(strings.Join(os.Environ(), "\n")), 0o600) }`
	r.project.Dir = t.TempDir()
	harness.Must(t, os.CopyFS(r.project.Dir, fstest.MapFS{
		"go.mod":      {Data: []byte("module example.org/operator\ngo 1.26\n")},
		"cmd/main.go": {Data: []byte(program)},
	}))
	harness.Must(t, r.builder.Build(t.Context()))

	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "own", Name: "operator"}}
	r.project.Pod.Namespace = account.Namespace
	r.project.Pod.Account = account.Name
	r.admin = fake.NewClientBuilder().WithObjects(account).Build()
	r.Config = &rest.Config{}
	r.ports.webhooks = "0"

	harness.Must(t, r.startOperator(t.Context()))
	<-r.healthy.Done() // the exit counts as a failure of the run

	output, err := os.ReadFile(filepath.Join(r.project.Dir, "output"))
	harness.Must(t, err)
	return slices.Sorted(strings.SplitSeq(string(output), "\n"))
}
