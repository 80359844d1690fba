// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A replaced variable stops the operator only if it was meant for the operator.
func TestIgnoredFakes(t *testing.T) {
	const shipped, local = "https://provider.example", "http://localhost:8080"
	for name, tc := range map[string]struct {
		variable, own, inManifests string
		isFromShell                bool
		env                        []string
		want                       string
	}{
		"set by the test":         {variable: "URL", own: "http://fake.invalid", inManifests: shipped, want: "URL"},
		"set to the same value":   {variable: "URL", own: shipped, inManifests: shipped},
		"also in Env":             {variable: "URL", own: local, inManifests: shipped, env: []string{"URL=" + local}},
		"local fake in the shell": {variable: "URL", own: local, inManifests: shipped, isFromShell: true, want: "URL"},
		"both are local":          {variable: "URL", own: local, inManifests: "http://127.0.0.1:9090", isFromShell: true},
		"time zone of the shell":  {variable: "TZ", own: "Europe/Oslo", inManifests: "UTC", isFromShell: true},
		"proxy of the shell":      {variable: "no_proxy", own: "localhost", inManifests: ".svc", isFromShell: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(tc.variable, tc.own)
			if tc.isFromShell {
				inherited := shellVariables
				t.Cleanup(func() { shellVariables = inherited })
				shellVariables = os.Environ()
			}
			container := corev1.Container{Env: []corev1.EnvVar{{Name: tc.variable, Value: tc.inManifests}}}

			got := withContainer(t, container, tc.env...).IgnoredFakes()

			expect.Equal(t, "ignored fakes", strings.Join(got, " "), tc.want)
		})
	}
}
