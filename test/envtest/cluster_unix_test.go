// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package envtest_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
)

// Environment.Cluster needs the embedded API server. If a setting selects a stock kube-apiserver
// instead, Start fails and names that setting.
func TestClusterNamesTheSettingThatPreventsIt(t *testing.T) {
	for setting, selectBinariesIn := range map[string]func(*testing.T, *envtest.Environment, string){
		"KUBEBUILDER_ASSETS": func(t *testing.T, _ *envtest.Environment, dir string) {
			t.Setenv("KUBEBUILDER_ASSETS", dir)
		},
		"BinaryAssetsDirectory": func(_ *testing.T, env *envtest.Environment, dir string) {
			env.BinaryAssetsDirectory = dir
		},
		"TEST_ASSET_KUBE_APISERVER": func(t *testing.T, _ *envtest.Environment, dir string) {
			t.Setenv("TEST_ASSET_KUBE_APISERVER", filepath.Join(dir, "kube-apiserver"))
			t.Setenv("TEST_ASSET_ETCD", filepath.Join(dir, "etcd"))
		},
	} {
		t.Run(setting, func(t *testing.T) {
			fakeBinariesDir, _ := binaries(t, "etcd", "kube-apiserver")
			t.Setenv("KUBEBUILDER_ASSETS", "")
			env := &envtest.Environment{Cluster: true}
			selectBinariesIn(t, env, fakeBinariesDir)

			_, err := env.Start()

			message := fmt.Sprint(err)
			expect.Contains(t, "error", message, "Environment.Cluster")
			expect.Contains(t, "error", message, "named by "+setting)
			expect.Contains(t, "error", message, filepath.Join(fakeBinariesDir, "kube-apiserver"))
		})
	}
}
