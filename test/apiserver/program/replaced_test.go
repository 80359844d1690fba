// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/server"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// If a user swaps a backup in without stopping the server, the server must reject writes and exit.
// Otherwise it would confirm writes that its next start does not find.
func TestBackupIsPutInPlaceUnderARunningServer(t *testing.T) {
	ctx := t.Context()
	dir := filepath.Join(t.TempDir(), "data")
	backup := newValidDataDir(t)
	running := start(t, "--data-dir", dir)
	configMaps := running.client(t).CoreV1().ConfigMaps("default")

	// Moving the directory aside is harmless.
	must(t, os.Rename(dir, dir+".old"))
	_, err := configMaps.Create(ctx, configMap("confirmed"), metav1.CreateOptions{})
	must(t, err)

	// Putting another one in its place stops the server.
	must(t, os.Rename(backup, dir))
	_, err = configMaps.Create(ctx, configMap("rejected"), metav1.CreateOptions{})
	if err == nil {
		t.Fatal("a write after the replacement succeeded, want an error")
	}
	wantExitStatus(t, running.wait(t), 1)
	wantContains(t, "standard error", running.stderr.String(), dir+" "+dataDirLostMessage)

	// The original directory has only the confirmed write.
	restarted := start(t, "--data-dir", dir+".old")
	configMaps = restarted.client(t).CoreV1().ConfigMaps("default")
	if _, err := configMaps.Get(ctx, "confirmed", metav1.GetOptions{}); err != nil {
		t.Errorf("Get(confirmed) = %v, want no error", err)
	}
	if _, err := configMaps.Get(ctx, "rejected", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("Get(rejected) = %v, want NotFound", err)
	}
}

// An in-process server stops when the symbolic link to its data is pointed at another directory.
func TestServerInTheProcessNoticesAChangedLink(t *testing.T) {
	for name, callRestore := range map[string]bool{"while idle": false, "during Restore": true} {
		t.Run(name, func(t *testing.T) {
			link := filepath.Join(t.TempDir(), "link")
			must(t, os.Symlink(newValidDataDir(t), link))
			s, err := server.Start(t.Context(), server.Options{DataDir: link, Storage: file.Relaxed})
			must(t, err)
			defer func() { _ = s.Stop() }() // returns the same error as Err, which is checked below

			must(t, os.Remove(link))
			must(t, os.Symlink(newValidDataDir(t), link))
			if callRestore {
				_, err := s.Restore(t.Context(), s.Snapshot())
				wantContains(t, "error of Restore", fmt.Sprint(err), dataDirLostMessage)
			}

			select {
			case <-s.Done():
			case <-time.After(time.Minute):
				t.Error("the server is still running after a minute")
			}
			wantContains(t, "error of the server", fmt.Sprint(s.Err()), dataDirLostMessage)
		})
	}
}
