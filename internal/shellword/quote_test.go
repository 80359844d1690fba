// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shellword

import (
	"os/exec"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Users paste a printed export command into their shell, which must read back the same path.
func TestQuotedPathSurvivesAShell(t *testing.T) {
	paths := map[string]string{
		"plain":                     "/a",
		"spaces and metacharacters": "/My  Projects (2) [a] & #1",
		"apostrophe":                "/Ann's",
		"apostrophe and variable":   "/Ann's $HOME",
		"quotes and backslash":      `/"a"\b`,
		"command substitution":      "/`a`",
		"history expansion":         "/new!",
		"non-ASCII space":           "/私の\u3000仕事",
	}
	for name, path := range paths {
		script := "export KUBECONFIG=" + Quote(path) + `; printf %s "$KUBECONFIG"`

		printed, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()

		expect.ErrorIs(t, name, err, nil)
		expect.Equal(t, name, string(printed), path)
	}
}
