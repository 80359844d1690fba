// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// TestOldEtcdIsNotTaken has no go command in PATH, so an error about the build shows that one was tried.
func TestOldEtcdIsNotTaken(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for _, c := range []struct {
		minor     int
		etcd      string
		wantError string
	}{
		{29, "3.4.16", ""},
		{34, "3.4.16", "build " + etcdPackage},
		{34, "3.5.12", "build " + etcdPackage},
		{34, "3.6.4", ""},
		{34, "", "not an etcd version"},
	} {
		folder := t.TempDir()
		given := filepath.Join(folder, "etcd")
		writeEcho(t, given, "etcd Version: "+c.etcd)
		switch got, err := etcdFor(t.Context(), c.minor, folder, t.TempDir()); {
		case c.wantError == "" && (got != given || err != nil):
			t.Errorf("%+v: got %q, %v; want the etcd of the folder", c, got, err)
		case c.wantError != "" && (err == nil || !strings.Contains(err.Error(), c.wantError)):
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestOneDefaultReleaseNeedsTheTestedEtcd(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv(envFolders, "")
	cache, err := os.UserCacheDir()
	harness.Must(t, err)
	install := func(kubernetes, etcd string) {
		bin := filepath.Join(cache, "wherry-stock", kubernetes, "bin")
		writeEcho(t, filepath.Join(bin, "kube-apiserver"), "Kubernetes v"+kubernetes)
		writeEcho(t, filepath.Join(bin, "etcd"), "etcd Version: "+etcd)
	}
	for _, kubernetes := range testedVersions {
		install(kubernetes, "3.5.21")
	}
	_, err = findReleases(t.Context(), t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "etcd 3.6 or later") {
		t.Errorf("with etcd 3.5 alone: got %v, want an error", err)
	}
	install(testedVersions[len(testedVersions)-1], "3.6.0")
	_, err = findReleases(t.Context(), t.TempDir())
	harness.Must(t, err)
}

// writeEcho writes a program that prints a line.
func writeEcho(t *testing.T, name, line string) {
	t.Helper()
	harness.Must(t, os.MkdirAll(filepath.Dir(name), 0o700))
	harness.Must(t, os.WriteFile(name, []byte("#!/bin/sh\necho '"+line+"'\n"), 0o700))
}
