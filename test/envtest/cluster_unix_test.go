// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package envtest_test

import (
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/test/envtest"
)

func TestClusterNamesTheSettingThatPreventsIt(t *testing.T) {
	for setting, set := range map[string]func(*testing.T, *envtest.Environment, string){
		"KUBEBUILDER_ASSETS":    func(t *testing.T, _ *envtest.Environment, folder string) { t.Setenv("KUBEBUILDER_ASSETS", folder) },
		"BinaryAssetsDirectory": func(_ *testing.T, env *envtest.Environment, folder string) { env.BinaryAssetsDirectory = folder },
		"TEST_ASSET_KUBE_APISERVER": func(t *testing.T, _ *envtest.Environment, folder string) {
			t.Setenv("TEST_ASSET_KUBE_APISERVER", filepath.Join(folder, "kube-apiserver"))
			t.Setenv("TEST_ASSET_ETCD", filepath.Join(folder, "etcd"))
		},
	} {
		t.Run(setting, func(t *testing.T) {
			folder, _ := binaries(t, "etcd", "kube-apiserver")
			t.Setenv("KUBEBUILDER_ASSETS", "")
			env := &envtest.Environment{Cluster: true}
			set(t, env, folder)

			_, err := env.Start()

			says(t, err, "Environment.Cluster", "named by "+setting, filepath.Join(folder, "kube-apiserver"))
		})
	}
}
