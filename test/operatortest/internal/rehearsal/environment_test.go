// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"io"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// withContainer returns a rehearsal that is not started. env is its Options.Env.
func withContainer(t *testing.T, container corev1.Container, env ...string) *Rehearsal {
	t.Helper()
	overrides, err := parseOverrides(env)
	harness.Must(t, err)
	return &Rehearsal{options: Options{Log: io.Discard}, manifests: &manifests{container: container}, overrides: overrides}
}

// Options.Env overrides the manifests, also where they refer to a variable.
func TestEnvOverridesTheManifests(t *testing.T) {
	t.Setenv("TOKEN", "shell")
	container := corev1.Container{
		Args: []string{"$(URL) $(TOKEN) $(OTHER) $(KUBECONFIG)"},
		Env: []corev1.EnvVar{
			{Name: "HOST", Value: "production"},
			{Name: "URL", Value: "$(HOST)/jobs"},
			{Name: "TOKEN", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{}}},
		},
	}
	tests := map[string]struct {
		env  []string
		want string
	}{
		"literal":             {[]string{"HOST=fake"}, "fake/jobs shell $(OTHER) $(KUBECONFIG)"},
		"empty":               {[]string{"HOST="}, "/jobs shell $(OTHER) $(KUBECONFIG)"},
		"twice":               {[]string{"HOST=a", "HOST=b"}, "b/jobs shell $(OTHER) $(KUBECONFIG)"},
		"special characters":  {[]string{"TOKEN=$$a=$(HOST)"}, "production/jobs $$a=$(HOST) $(OTHER) $(KUBECONFIG)"},
		"not in the manifest": {[]string{"OTHER=new"}, "production/jobs shell new $(KUBECONFIG)"},
		"another cluster":     {[]string{"KUBECONFIG=other"}, "production/jobs shell $(OTHER) $(KUBECONFIG)"},
	}
	for name, tc := range tests {
		args, _ := withContainer(t, container, tc.env...).commandLine()

		expect.Equal(t, name, args, []string{tc.want})
	}
}

// The error for a malformed entry gives its index, and not its text.
func TestMalformedEnv(t *testing.T) {
	const want = "the entry Env[1] of the Options is malformed: write it as NAME=value"
	for _, entry := range []string{"", "secret", "=secret", "A = secret", "A=\x00"} {
		_, err := start(t.Context(), Options{Env: []string{"GOOD=1", entry}}, &manifests{})

		expect.Equal(t, fmt.Sprintf("error for %q", entry), fmt.Sprint(err), want)
	}
}

// There is a warning only if the user's own value is lost. The example's variables cause none, even
// in a CI pod that sets them all.
func TestWarningAboutReplacedVariable(t *testing.T) {
	example := mustParse(t, renderExample(t)).container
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
		container := *example.DeepCopy()
		container.Env = append(container.Env, corev1.EnvVar{Name: tc.name, Value: tc.value})
		rehearsal := withContainer(t, container, tc.env...)
		got := ""
		rehearsal.options.OnReplacedVariable = func(warning string) { got += warning }

		rehearsal.warnOfReplacedVariables()

		expect.Equal(t, name, got, tc.want)
	}
}

// envFrom is not ignored in silence.
func TestLogMentionsEnvFrom(t *testing.T) {
	var log strings.Builder
	rehearsal := withContainer(t, corev1.Container{EnvFrom: []corev1.EnvFromSource{{}}})
	rehearsal.options.Log = &log

	rehearsal.commandLine()

	expect.Contains(t, "log", log.String(), "Ignoring envFrom")
}

// Options.Env also reaches a restarted operator, and cannot give it another cluster. With the value
// in these manifests, a Go program does not start.
func TestEnvAfterARestart(t *testing.T) {
	t.Parallel()
	m := mustParse(t, renderExample(t))
	m.container.Env = append(m.container.Env, corev1.EnvVar{Name: "GOMEMLIMIT", Value: "malformed"})
	env := []string{"GOMEMLIMIT=1GiB", "KUBECONFIG=" + t.TempDir()}

	rehearsal, err := start(t.Context(), Options{Dir: exampleDir, Env: env, Log: t.Output()}, m)
	harness.Must(t, err)
	defer func() { harness.Must(t, rehearsal.Stop()) }()
	harness.Must(t, rehearsal.RestartOperator(t.Context()))

	wantWebhookToDefaultNewWebsite(t, rehearsal, "restarted")
}
