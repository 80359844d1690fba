// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shell

import (
	"os/exec"
	"testing"
)

func TestQuotedPathSurvivesAShell(t *testing.T) {
	for _, path := range []string{"/a", "/My  Projects (2) [a] & #1", "/Ann's", "/Ann's $HOME", `/"a"\b`, "/`a`", "/new!", "/私の\u3000仕事"} {
		got, err := exec.CommandContext(t.Context(), "sh", "-c", "export KUBECONFIG="+Quote(path)+`; printf %s "$KUBECONFIG"`).Output()
		if err != nil || string(got) != path {
			t.Errorf("%s gives %q, %v; want %q", Quote(path), got, err, path)
		}
	}
}
