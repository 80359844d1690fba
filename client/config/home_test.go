// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package config

import (
	"os/user"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Users' tests point HOME or clientcmd.RecommendedHomeFile at a fixture. The default kubeconfig
// must follow either change, or those tests would run against the developer's real cluster.
func TestRedirectedHomeFile(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home) // the equivalent on Windows

	inHome := filepath.Join(home, ".kube", "config")
	expect.Equal(t, "kubeconfig after setting HOME", currentEnvironment().home, inHome)

	original := clientcmd.RecommendedHomeFile
	t.Cleanup(func() { clientcmd.RecommendedHomeFile = original })
	fixture := filepath.Join(home, "fixture")
	clientcmd.RecommendedHomeFile = fixture

	expect.Equal(t, "kubeconfig after setting RecommendedHomeFile", currentEnvironment().home, fixture)
}

// Without HOME, the path comes from the user's account. It must not become ".kube/config" in the
// working directory.
func TestHomeFileIsNotRelativeWithoutTheVariable(t *testing.T) {
	t.Setenv("HOME", "")
	want := "" // if the process has no account either, as in some containers
	if account, err := user.Current(); err == nil {
		want = filepath.Join(account.HomeDir, ".kube", "config")
	}

	expect.Equal(t, "default kubeconfig", homeFile(), want)
}
