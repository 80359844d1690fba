// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/container"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// There is a warning only if the user's own value is lost. The example's variables cause none, even
// in a CI pod that sets them all.
func TestWarningAboutReplacedVariable(t *testing.T) {
	example := mustParse(t, renderExample(t)).Pod.Container
	for _, v := range example.Env {
		t.Setenv(v.Name, "of the CI pod")
	}
	t.Setenv("QUEUE_URL", "fake")

	const warning = "warning: the manifests set QUEUE_URL, so the operator does not get the value from your environment."
	tests := map[string]struct {
		name, value string
		env         []string
		want        string
	}{
		"different":              {name: "QUEUE_URL", value: "production", want: warning},
		"with a reference":       {name: "QUEUE_URL", value: "queue.$(POD_NAMESPACE)", want: warning},
		"equal":                  {name: "QUEUE_URL", value: "fake"},
		"overridden":             {name: "QUEUE_URL", value: "production", env: []string{"QUEUE_URL=other"}},
		"not in the environment": {name: "ONLY_IN_THE_MANIFEST", value: "production"},
	}
	for name, tc := range tests {
		p := &project.Project{Pod: project.Pod{Container: *example.DeepCopy()}}
		p.Pod.Container.Env = append(p.Pod.Container.Env, corev1.EnvVar{Name: tc.name, Value: tc.value})
		local, err := container.New(p, container.Options{Env: tc.env})
		harness.Must(t, err)

		got := strings.Join(local.ReplacedVariables(), "")

		expect.Equal(t, name, got, tc.want)
	}
}

// Options.Env also reaches a restarted operator, and cannot give it another cluster. With the value
// in these manifests, a Go program does not start.
func TestEnvAfterARestart(t *testing.T) {
	t.Parallel()
	p := mustParse(t, renderExample(t))
	p.Pod.Container.Env = append(p.Pod.Container.Env, corev1.EnvVar{Name: "GOMEMLIMIT", Value: "malformed"})
	env := []string{"GOMEMLIMIT=1GiB", "KUBECONFIG=" + t.TempDir()}

	rehearsal, err := start(t.Context(), Options{Dir: exampleDir, Env: env, Log: t.Output()}, p)
	harness.Must(t, err)
	defer func() { harness.Must(t, rehearsal.Stop()) }()
	harness.Must(t, rehearsal.RestartOperator(t.Context()))

	wantWebhookToDefaultNewWebsite(t, rehearsal, "restarted")
}
