// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"io"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// WithoutLeaderElection drops every spelling of --leader-elect, but no flag that only begins so.
func TestOnlyLeaderElectionItselfIsLeftOut(t *testing.T) {
	container := corev1.Container{
		Args: []string{"--leader-elect", "-leader-elect", "--leader-elect=true", "--leader-elect-namespace=a"},
	}
	local := withContainer(t, container)
	local.options.WithoutLeaderElection = true

	args, _ := local.CommandLine("", io.Discard)

	expect.Equal(t, "arguments", args, []string{"--leader-elect-namespace=a"})
}

// References to variables are expanded as in a pod. A variable from a Secret is taken from the
// local environment instead.
func TestCommandLine(t *testing.T) {
	t.Setenv("TOKEN", "mine")
	namespaceField := &corev1.ObjectFieldSelector{FieldPath: "metadata.namespace"}
	container := corev1.Container{
		Args: []string{"--at=$(HOST)", "$$(HOST)", "$(OTHER)"}, // defined, escaped, undefined
		Env: []corev1.EnvVar{
			{Name: "NS", ValueFrom: &corev1.EnvVarSource{FieldRef: namespaceField}},
			{Name: "HOST", Value: "db.$(NS)"},
			{Name: "TOKEN", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{}}},
		},
	}
	local := withContainer(t, container)

	args, env := local.CommandLine("", io.Discard)

	expect.Equal(t, "arguments", args, []string{"--at=db.own", "$(HOST)", "$(OTHER)"})
	expect.Equal(t, "environment", env, []string{"NS=own", "HOST=db.own", "TOKEN=mine"})
}
