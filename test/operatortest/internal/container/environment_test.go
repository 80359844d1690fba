// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"fmt"
	"io"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// withContainer returns a Container in the namespace "own". env is its Options.Env.
func withContainer(t *testing.T, container corev1.Container, env ...string) *Container {
	t.Helper()
	local, err := New(&project.Project{Pod: project.Pod{Namespace: "own", Container: container}}, Options{Env: env})
	harness.Must(t, err)
	return local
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
		args, _ := withContainer(t, container, tc.env...).CommandLine("", io.Discard)

		expect.Equal(t, name, args, []string{tc.want})
	}
}

// The error for a malformed entry gives its index, and not its text.
func TestMalformedEnv(t *testing.T) {
	const want = "the entry Env[1] of the Options is malformed: write it as NAME=value"
	for _, entry := range []string{"", "secret", "=secret", "A = secret", "A=\x00"} {
		_, err := New(&project.Project{}, Options{Env: []string{"GOOD=1", entry}})

		expect.Equal(t, fmt.Sprintf("error for %q", entry), fmt.Sprint(err), want)
	}
}

// envFrom is not ignored in silence.
func TestLogMentionsEnvFrom(t *testing.T) {
	var log strings.Builder
	local := withContainer(t, corev1.Container{EnvFrom: []corev1.EnvFromSource{{}}})

	local.CommandLine("", &log)

	expect.Contains(t, "log", log.String(), "Ignoring envFrom")
}
