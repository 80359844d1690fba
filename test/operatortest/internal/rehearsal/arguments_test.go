// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"errors"
	"net/url"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A word that is no flag is blamed only if the operator does not listen where it was told to.
func TestStrayArgumentHint(t *testing.T) {
	const hint = "\n" + `It may ignore all flags after one of the arguments ["b"]. Write --name=value, in quotes if it has a comma`
	refusedErr := &url.Error{Op: "Get", Err: errors.New("connection refused")}

	for name, tc := range map[string]struct {
		inManifest, inOptions []string
		probeErr              error
		want                  string
	}{
		"word in the manifest":  {inManifest: []string{"--names=a", "b"}, probeErr: refusedErr, want: hint},
		"word in the options":   {inOptions: []string{"--names=a", "b"}, probeErr: refusedErr, want: hint},
		"only flags":            {inManifest: []string{"--names=a,b"}, probeErr: refusedErr},
		"the operator responds": {inManifest: []string{"--names", "b"}, probeErr: errors.New("/readyz returned 500")},
	} {
		t.Run(name, func(t *testing.T) {
			rehearsal := withContainer(t, corev1.Container{Args: tc.inManifest})
			rehearsal.options.Args = tc.inOptions

			expect.Equal(t, "hint", rehearsal.strayArgumentHint(tc.probeErr), tc.want)
		})
	}
}
