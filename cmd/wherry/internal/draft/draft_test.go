// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantFile(t *testing.T, name, want string) {
	t.Helper()
	got, err := os.ReadFile(name)
	if err != nil || string(got) != want {
		t.Errorf("%s has %q, %v, want %q", name, got, err, want)
	}
}

func TestLineEndingsStay(t *testing.T) {
	for before, want := range map[string]string{
		"a\nb\nc\n":             "a\nnew\nb\nc\n",
		"a\r\nb\r\nc":           "a\r\nnew\r\nb\r\nc",
		"\uFEFFa\r\nb\r\nc\r\n": "\uFEFFa\r\nnew\r\nb\r\nc\r\n",
		"a\r\nb\nc\r\n":         "a\r\nnew\r\nb\nc\r\n",
		"a\r\nb\nc\n":           "a\r\nnew\nb\nc\n",
	} {
		d := New(t.TempDir())
		must(t, os.WriteFile(d.onDisk("file"), []byte(before), 0o600))
		text, err := d.Read("file")
		must(t, err)
		d.Write("file", text)
		if len(d.Written()) > 0 {
			t.Errorf("%q counts as changed by its own text", before)
		}
		edited := []byte(strings.Replace(string(text), "a\n", "a\nnew\n", 1))
		d.Write("file", edited)
		d.Write("copy", edited)
		d.SaveLike("copy", "file")
		must(t, d.Flush())
		wantFile(t, d.onDisk("file"), want)
		wantFile(t, d.onDisk("copy"), want)
	}
}

func TestAFileThatIsSavedMeanwhileIsNotOverwritten(t *testing.T) {
	for _, name := range []string{"old", "new", "removed"} {
		d := New(t.TempDir())
		must(t, os.WriteFile(d.onDisk("old"), []byte("before"), 0o600))
		must(t, os.WriteFile(d.onDisk("removed"), []byte("before"), 0o600))
		d.Write("old", []byte("drafted"))
		d.Write("new", []byte("drafted"))
		d.Remove("removed")
		must(t, os.WriteFile(d.onDisk(name), []byte("the user's"), 0o600))
		err := d.Commit(nil, func() error { return nil })
		if err == nil || !strings.Contains(err.Error(), name+" was modified while") {
			t.Errorf("got %v", err)
		}
		wantFile(t, d.onDisk(name), "the user's")
	}
}

func TestLinksStayLinks(t *testing.T) {
	d, outside := New(t.TempDir()), t.TempDir()
	target := filepath.Join(outside, "target")
	must(t, os.WriteFile(target, []byte("before"), 0o600))
	for name, to := range map[string]string{"edited": target, "removed": target, "folder": outside} {
		must(t, os.Symlink(to, d.onDisk(name)))
	}
	must(t, os.WriteFile(d.onDisk("folder/file"), nil, 0o600))
	d.Write("edited", []byte("after"))
	d.Remove("removed")
	d.Remove("folder/file")
	failure := errors.New("failure")
	err := d.Commit(nil, func() error {
		wantFile(t, target, "after")
		return failure
	})
	if !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
	wantFile(t, target, "before")
	wantFile(t, filepath.Join(outside, "file"), "")
	for _, name := range []string{"edited", "removed", "folder"} {
		_, err := os.Readlink(d.onDisk(name))
		must(t, err)
	}
}

func TestAFileIsPutBackWithoutRoomForACopy(t *testing.T) {
	d := New(t.TempDir())
	name := strings.Repeat("x", 255) // too long for a suffix, so no copy can be written
	must(t, os.WriteFile(d.onDisk(name), []byte("before"), 0o600))
	err := d.Commit([]string{name}, func() error {
		must(t, os.WriteFile(d.onDisk(name), []byte("before, and more"), 0o600))
		return errors.New("the disk is full")
	})
	if want := "nothing was changed: the disk is full"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	wantFile(t, d.onDisk(name), "before")
}

func TestWalkSeesTheDraft(t *testing.T) {
	d := New(t.TempDir())
	for _, name := range []string{"a", "gone"} {
		must(t, os.WriteFile(d.onDisk(name), nil, 0o600))
	}
	d.Remove("gone")
	d.Write("b/c/d", nil)
	d.Write("skipped/e", nil)
	got, err := d.Walk(".", func(folder string) bool { return folder == "skipped" })
	if want := []string{"a", "b/c/d"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestAFileWithASimilarNameIsKept(t *testing.T) {
	d := New(t.TempDir())
	must(t, os.WriteFile(d.onDisk("Makefile.wherry"), []byte("the user's"), 0o600))

	d.Write("Makefile", []byte("drafted"))
	must(t, d.Flush())

	wantFile(t, d.onDisk("Makefile"), "drafted")
	wantFile(t, d.onDisk("Makefile.wherry"), "the user's")
}
