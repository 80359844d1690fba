// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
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
		{34, "", "no version of etcd"},
	} {
		folder := t.TempDir()
		given := filepath.Join(folder, "etcd")
		if err := os.WriteFile(given, []byte("#!/bin/sh\necho 'etcd Version: "+c.etcd+"'\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		switch got, err := etcdFor(t.Context(), c.minor, folder, t.TempDir()); {
		case c.wantError == "" && (got != given || err != nil):
			t.Errorf("%+v: got %q, %v; want the etcd of the folder", c, got, err)
		case c.wantError != "" && (err == nil || !strings.Contains(err.Error(), c.wantError)):
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
