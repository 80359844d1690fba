// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/internal/identity"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// "check" finds a flipped bit. "repair --to" then copies the credentials and everything before the
// damage to a new directory, and leaves the original unchanged.
func TestCheckAndRepair(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	original := start(t, "--data-dir", dir)
	configMaps := original.client(t).CoreV1().ConfigMaps("default")
	stored, err := configMaps.Create(ctx, configMap("precious"), metav1.CreateOptions{})
	must(t, err)
	for range 3 { // so that damage to the last write leaves earlier versions of the object
		stored.Data["k"] += "x"
		stored, err = configMaps.Update(ctx, stored, metav1.UpdateOptions{})
		must(t, err)
	}
	original.stop(t)
	wantContains(t, "check before the damage", runSuccessfully(t, "check", "--data-dir", dir), "revision")

	// Flip a bit in the last write of the object.
	logs, err := filepath.Glob(filepath.Join(dir, "log-*"))
	must(t, err)
	lastLog := logs[len(logs)-1]
	logData, err := os.ReadFile(lastLog)
	must(t, err)
	logData[bytes.LastIndex(logData, []byte("precious"))] ^= 1
	must(t, os.WriteFile(lastLog, logData, 0o600))
	wantContains(t, "check after the damage", runFailingCheck(t, dir), "repair")

	refused(t, exitBadUsage, []string{"repair", "--data-dir", dir, "--to", ""}, "new folder")
	repairedDir := filepath.Join(t.TempDir(), "saved")
	runSuccessfully(t, "repair", "--data-dir", dir, "--to", repairedDir)
	wantFileContent(t, lastLog, string(logData))

	repaired := start(t, "--data-dir", repairedDir)
	got, err := repaired.client(t).CoreV1().ConfigMaps("default").Get(ctx, "precious", metav1.GetOptions{})
	must(t, err)
	if got.UID != stored.UID {
		t.Errorf("UID after the repair = %s, want %s", got.UID, stored.UID)
	}
	if repaired.config(t).BearerToken != original.config(t).BearerToken {
		t.Error("the repaired directory has a new token, want the original one")
	}
}

// newValidDataDir returns a data folder with an empty store and credentials.
func newValidDataDir(t *testing.T) string {
	dir := t.TempDir()
	s, err := file.Open(file.Options{Dir: dir})
	must(t, err)
	_, err = identity.Open(dir)
	must(t, err, s.Close())
	return dir
}

// A refused command says why, and neither overwrites nor leaves behind any file.
func TestCheckAndRepairRefuse(t *testing.T) {
	dir := newValidDataDir(t)
	newDir := filepath.Join(t.TempDir(), "new")

	// The destination already has credentials.
	occupiedDir := t.TempDir()
	otherCredentials := filepath.Join(occupiedDir, identity.FileName)
	must(t, os.WriteFile(otherCredentials, []byte("theirs"), 0o600))
	refused(t, exitFailed, []string{"repair", "--data-dir", dir, "--to", occupiedDir}, identity.FileName)
	wantFileContent(t, otherCredentials, "theirs")

	// The destination is inside the source.
	nestedDir := filepath.Join(dir, "new")
	refused(t, exitFailed, []string{"repair", "--data-dir", dir, "--to", nestedDir}, "outside")

	// Only repair takes a destination.
	refused(t, exitBadUsage, []string{"check", "--data-dir", dir, "--to", newDir}, "--to", "repair")

	// The source is empty.
	emptyDir := t.TempDir()
	refused(t, exitFailed, []string{"check", "--data-dir", emptyDir}, "no store")
	refused(t, exitFailed, []string{"repair", "--data-dir", emptyDir, "--to", newDir}, "no store")
	refused(t, exitFailed, []string{"repair", "--data-dir", emptyDir}, "no store")

	// The source is open.
	store, err := file.Open(file.Options{Dir: dir})
	must(t, err)
	refused(t, exitFailed, []string{"repair", "--data-dir", dir, "--to", newDir}, "in use")
	must(t, store.Close())

	for _, path := range []string{nestedDir, newDir} {
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("Stat(%s) = %v, want it not to exist", path, err)
		}
	}
}

// Both commands name a file that contains only junk, and the repaired copy has valid credentials.
func TestCheckAndRepairJunk(t *testing.T) {
	for _, name := range []string{identity.FileName, firstLogFile} {
		dir := newValidDataDir(t)
		junkFile := filepath.Join(dir, name)
		must(t, os.WriteFile(junkFile, []byte("junk"), 0o600))

		output := runFailingCheck(t, dir)
		wantContains(t, "check", output, "problem: "+junkFile, "--to NEW")
		if got := strings.Count(output, "apiserver repair"); got != 1 {
			t.Errorf("check suggests a repair %d times, want once:\n%s", got, output)
		}

		repairedDir := filepath.Join(t.TempDir(), "saved")
		output = runSuccessfully(t, "repair", "--data-dir", dir, "--to", repairedDir)
		wantContains(t, "repair", output, junkFile)
		_, err := identity.Open(repairedDir)
		must(t, err)

		if name == identity.FileName { // a repair in place does not replace credentials
			refused(t, exitFailed, []string{"repair", "--data-dir", dir}, junkFile, "remove it")
		}
	}
}

// The exit statuses of a refused command.
const exitFailed, exitBadUsage = 1, 2

// runSuccessfully runs the program, which must succeed, and returns its standard output.
func runSuccessfully(t *testing.T, args ...string) string {
	t.Helper()
	cmd := command(t, args...)
	cmd.Stderr = t.Output()
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q failed: %v\n%s", args, err, output)
	}
	return string(output)
}

// runFailingCheck runs "check" on dir, which must fail, and returns all its output.
func runFailingCheck(t *testing.T, dir string) string {
	t.Helper()
	output, err := command(t, "check", "--data-dir", dir).CombinedOutput()
	if err == nil {
		t.Errorf("check succeeded, want it to fail:\n%s", output)
	}
	return string(output)
}
