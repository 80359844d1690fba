// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// hideKubeconfig makes the empty directory home this process's home, with an empty kubeconfig. The
// test runs go, git and other tools that need their settings and caches, so home gets a link to
// every other entry of the real one.
func hideKubeconfig(home string) error {
	// client-go has computed these two from the real home directory.
	clientcmd.RecommendedConfigDir = filepath.Join(home, clientcmd.RecommendedHomeDir)
	clientcmd.RecommendedHomeFile = filepath.Join(clientcmd.RecommendedConfigDir, clientcmd.RecommendedFileName)

	// Write the file before there is any link, through which it could replace the user's.
	err := errors.Join(os.Mkdir(clientcmd.RecommendedConfigDir, 0o700), os.WriteFile(clientcmd.RecommendedHomeFile, nil, 0o600))
	if err != nil {
		return err
	}

	// Go would compile everything again if the path of the module cache changed.
	if gopath, err := process.Output(context.Background(), ".", "go", "env", "GOPATH"); err == nil {
		if err := os.Setenv("GOPATH", strings.TrimSpace(string(gopath))); err != nil {
			return err
		}
	}

	// Ignore these errors. The link for .kube must fail, and a machine may have no home directory.
	if cache, err := os.UserCacheDir(); err == nil {
		_ = os.MkdirAll(cache, 0o700) // or the API server would be built for this run alone
	}
	realHome := os.Getenv("HOME")
	entries, _ := os.ReadDir(realHome)
	for _, entry := range entries {
		_ = os.Symlink(filepath.Join(realHome, entry.Name()), filepath.Join(home, entry.Name()))
	}
	return errors.Join(os.Setenv("HOME", home), os.Setenv("KUBECONFIG", clientcmd.RecommendedHomeFile))
}
