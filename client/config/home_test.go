// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package config

import (
	"os/user"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

// Tests point HOME or client-go's variable at a fixture. Neither may lead to the developer's real cluster.
func TestRedirectedHomeFile(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	if got, want := currentEnvironment().home, filepath.Join(home, ".kube", "config"); got != want {
		t.Errorf("with another HOME: got %s, want %s", got, want)
	}
	original := clientcmd.RecommendedHomeFile
	t.Cleanup(func() { clientcmd.RecommendedHomeFile = original })
	clientcmd.RecommendedHomeFile = filepath.Join(home, "fixture")
	if got := currentEnvironment().home; got != clientcmd.RecommendedHomeFile {
		t.Errorf("with another RecommendedHomeFile: got %s, want %s", got, clientcmd.RecommendedHomeFile)
	}
}

func TestHomeFileIsNotRelativeWithoutTheVariable(t *testing.T) {
	t.Setenv("HOME", "")
	want := ""
	account, err := user.Current()
	if err == nil {
		want = filepath.Join(account.HomeDir, ".kube", "config")
	}
	if got := homeFile(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
