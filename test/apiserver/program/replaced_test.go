// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/server"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

func TestBackupIsPutInPlaceUnderARunningServer(t *testing.T) {
	dir, backup := filepath.Join(t.TempDir(), "data"), soundFolder(t)
	p := start(t, "--data-dir", dir)
	maps := p.client(t).CoreV1().ConfigMaps("default")
	must(t, os.Rename(dir, dir+".old"))
	_, err := maps.Create(t.Context(), configMap("confirmed"), metav1.CreateOptions{})
	must(t, err)

	must(t, os.Rename(backup, dir))
	if _, err := maps.Create(t.Context(), configMap("rejected"), metav1.CreateOptions{}); err == nil {
		t.Fatal("a write after the replacement succeeds")
	}
	if status := p.wait(t); status != 1 || !strings.Contains(p.stderr.String(), dir+" "+lostText) {
		t.Errorf("got the status %d and %q, want 1 and %q", status, p.stderr, lostText)
	}

	maps = start(t, "--data-dir", dir+".old").client(t).CoreV1().ConfigMaps("default")
	_, confirmed := maps.Get(t.Context(), "confirmed", metav1.GetOptions{})
	_, rejected := maps.Get(t.Context(), "rejected", metav1.GetOptions{})
	if confirmed != nil || !apierrors.IsNotFound(rejected) {
		t.Errorf("reading the former directory gives %v and %v, want only the confirmed write", confirmed, rejected)
	}
}

func TestServerInTheProcessNoticesAChangedLink(t *testing.T) {
	for _, restores := range []bool{false, true} {
		t.Run(fmt.Sprint("restores: ", restores), func(t *testing.T) {
			link := filepath.Join(t.TempDir(), "link")
			must(t, os.Symlink(soundFolder(t), link))
			s, err := server.Start(t.Context(), server.Options{DataDir: link, Storage: file.Relaxed})
			must(t, err)
			defer func() { _ = s.Stop() }() // it returns what Err does

			must(t, errors.Join(os.Remove(link), os.Symlink(soundFolder(t), link)))
			if restores {
				if _, err := s.Restore(t.Context(), s.Snapshot()); !strings.Contains(fmt.Sprint(err), lostText) {
					t.Errorf("Restore: got %v, want %q", err, lostText)
				}
			}

			select {
			case <-s.Done():
			case <-time.After(time.Minute):
			}
			if err := s.Err(); !strings.Contains(fmt.Sprint(err), lostText) {
				t.Errorf("the server has ended with %v, want %q", err, lostText)
			}
		})
	}
}
