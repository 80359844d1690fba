// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package stock

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A Kubernetes version with streaming lists needs etcd 3.5.13, so an older etcd must be replaced.
func TestOldEtcdIsNotTaken(t *testing.T) {
	// Without a go command, an attempt to build etcd shows as an error.
	t.Setenv("PATH", t.TempDir())
	const triedToBuild = "build " + etcdPackage

	for name, test := range map[string]struct {
		minor     int
		etcd      string
		wantError string
	}{
		"old Kubernetes":    {minor: 29, etcd: "3.4.16"},
		"old etcd":          {minor: 34, etcd: "3.4.16", wantError: triedToBuild},
		"one patch too old": {minor: 34, etcd: "3.5.12", wantError: triedToBuild},
		"current etcd":      {minor: 34, etcd: "3.6.4"},
		"no version":        {minor: 34, etcd: "", wantError: "not an etcd version"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			installed := filepath.Join(folder, "etcd")
			writeProgramPrinting(t, installed, "etcd Version: "+test.etcd)

			got, err := etcdFor(t.Context(), test.minor, folder, t.TempDir())

			if test.wantError != "" {
				expect.Contains(t, "error", fmt.Sprint(err), test.wantError)
				return
			}
			harness.Must(t, err)
			expect.Equal(t, "path of etcd", got, installed)
		})
	}
}

// A default run must test at least one Kubernetes version on etcd 3.6, as current clusters have it.
func TestOneDefaultReleaseNeedsTheTestedEtcd(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv(EnvFolders, "")
	cache, err := os.UserCacheDir()
	harness.Must(t, err)

	// install puts fake binaries where Find looks before it downloads anything.
	install := func(kubernetes, etcd string) {
		bin := filepath.Join(cache, "wherry-tools", "kubernetes-"+kubernetes, "bin")
		writeProgramPrinting(t, filepath.Join(bin, "kubectl"), "")
		writeProgramPrinting(t, filepath.Join(bin, "kube-apiserver"), "Kubernetes v"+kubernetes)
		writeProgramPrinting(t, filepath.Join(bin, "etcd"), "etcd Version: "+etcd)
	}

	for _, kubernetes := range testedVersions {
		install(kubernetes, "3.5.21")
	}
	_, err = Find(t.Context(), t.TempDir(), false)
	expect.Contains(t, "error with only etcd 3.5", fmt.Sprint(err), "etcd 3.6 or later")

	newestKubernetes := testedVersions[len(testedVersions)-1]
	install(newestKubernetes, "3.6.0")
	_, err = Find(t.Context(), t.TempDir(), false)
	harness.Must(t, err)
}

// writeProgramPrinting writes a program that prints a line.
func writeProgramPrinting(t *testing.T, name, line string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(name), 0o700))
	harness.Must(t, os.WriteFile(name, []byte("#!/bin/sh\necho '"+line+"'\n"), 0o700))
}
