// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package draft

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A Draft collects changes to a project's files in memory, until Flush or Commit writes them. Commit
// then calls a function, and restores the files if that fails.

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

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

// An edit sees plain line feeds. On disk, the file keeps its line ending, or gets the more common
// one if it mixes them.
func TestLineEndingsStay(t *testing.T) {
	tests := map[string]struct{ before, want string }{
		"LF":              {before: "a\nb\nc\n", want: "a\nnew\nb\nc\n"},
		"CRLF":            {before: "a\r\nb\r\nc", want: "a\r\nnew\r\nb\r\nc"},
		"byte order mark": {before: "\uFEFFa\r\nb\r\nc\r\n", want: "\uFEFFa\r\nnew\r\nb\r\nc\r\n"},
		"mostly CRLF":     {before: "a\r\nb\nc\r\n", want: "a\r\nnew\r\nb\r\nc\r\n"},
		"mostly LF":       {before: "a\r\nb\nc\n", want: "a\nnew\nb\nc\n"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			d := New(t.TempDir())
			writeFile(t, d.onDisk("file"), tc.before)
			text, err := d.Read("file")
			must(t, err)

			d.Write("file", text)
			if got := d.Written(); len(got) > 0 {
				t.Errorf("Written() = %v after writing the same text back, want nothing", got)
			}

			edited := []byte(strings.Replace(string(text), "a\n", "a\nnew\n", 1))
			d.Write("file", edited)
			d.Write("copy", edited)
			d.SaveLike("copy", "file") // the copy gets the same line endings
			must(t, d.Flush())

			wantFile(t, d.onDisk("file"), tc.want)
			wantFile(t, d.onDisk("copy"), tc.want)
		})
	}
}

// Commit fails if the user has saved a file that the draft is about to edit, create or remove.
func TestAFileThatIsSavedMeanwhileIsNotOverwritten(t *testing.T) {
	for _, savedFile := range []string{"old", "new", "removed"} {
		t.Run(savedFile, func(t *testing.T) {
			d := New(t.TempDir())
			writeFile(t, d.onDisk("old"), "before")
			writeFile(t, d.onDisk("removed"), "before")
			d.Write("old", []byte("drafted"))
			d.Write("new", []byte("drafted"))
			d.Remove("removed")

			writeFile(t, d.onDisk(savedFile), "the user's")
			err := d.Commit(nil, func() error { return nil })

			wantErr := savedFile + " was modified while"
			if err == nil || !strings.Contains(err.Error(), wantErr) {
				t.Errorf("Commit() = %v, want an error containing %q", err, wantErr)
			}
			wantFile(t, d.onDisk(savedFile), "the user's")
		})
	}
}

// Commit writes through symbolic links, and a rollback restores both the links and their targets.
func TestLinksStayLinks(t *testing.T) {
	d, outside := New(t.TempDir()), t.TempDir()
	target := filepath.Join(outside, "target")
	writeFile(t, target, "before")
	must(t, os.Symlink(target, d.onDisk("edited")))
	must(t, os.Symlink(target, d.onDisk("removed")))
	must(t, os.Symlink(outside, d.onDisk("folder")))
	writeFile(t, d.onDisk("folder/file"), "")

	d.Write("edited", []byte("after"))
	d.Remove("removed")
	d.Remove("folder/file")
	finishErr := errors.New("failure")
	err := d.Commit(nil, func() error {
		wantFile(t, target, "after")
		return finishErr
	})

	if !errors.Is(err, finishErr) {
		t.Errorf("Commit() = %v, want %v", err, finishErr)
	}
	wantFile(t, target, "before")
	wantFile(t, filepath.Join(outside, "file"), "")
	for _, link := range []string{"edited", "removed", "folder"} {
		if _, err := os.Readlink(d.onDisk(link)); err != nil {
			t.Errorf("%s is no longer a link: %v", link, err)
		}
	}
}

// A rollback works even if no temporary file can be written, as on a full disk.
func TestAFileIsPutBackWithoutRoomForACopy(t *testing.T) {
	d := New(t.TempDir())
	generated := strings.Repeat("x", 255) // too long for the suffix of a temporary file
	writeFile(t, d.onDisk(generated), "before")

	err := d.Commit([]string{generated}, func() error {
		writeFile(t, d.onDisk(generated), "before, and more")
		return errors.New("the disk is full")
	})

	if want := "nothing was changed: the disk is full"; err == nil || err.Error() != want {
		t.Errorf("Commit() = %v, want %q", err, want)
	}
	wantFile(t, d.onDisk(generated), "before")
}

// Walk lists the files as they will be once the draft is written.
func TestWalkSeesTheDraft(t *testing.T) {
	d := New(t.TempDir())
	writeFile(t, d.onDisk("a"), "")
	writeFile(t, d.onDisk("gone"), "")
	d.Remove("gone")
	d.Write("b/c/d", nil)
	d.Write("skipped/e", nil)

	got, err := d.Walk(".", func(dir string) bool { return dir == "skipped" })

	must(t, err)
	if want := []string{"a", "b/c/d"}; !slices.Equal(got, want) {
		t.Errorf("Walk() = %v, want %v", got, want)
	}
}

// Flush must not overwrite a user's file with one of its temporary files.
func TestAFileWithASimilarNameIsKept(t *testing.T) {
	d := New(t.TempDir())
	must(t, os.WriteFile(d.onDisk("Makefile.wherry"), []byte("the user's"), 0o600))

	d.Write("Makefile", []byte("drafted"))
	must(t, d.Flush())

	wantFile(t, d.onDisk("Makefile"), "drafted")
	wantFile(t, d.onDisk("Makefile.wherry"), "the user's")
}

// A rollback keeps a copy of what the user has saved since the draft was written. A later rollback
// does not overwrite that copy.
func TestARollbackKeepsACopyOfLaterChanges(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "old"), "before")
	writeFile(t, filepath.Join(dir, "removed"), "before")
	writeFile(t, filepath.Join(dir, "untouched"), "before\r\n")
	finishErr := errors.New("failure")
	wantCopies := map[string]string{}

	for _, savedFile := range []string{"old", "api/new", "removed"} {
		d := New(dir)
		for _, name := range []string{"old", "api/new", "untouched", "generated"} {
			d.Write(name, []byte("drafted\n"))
		}
		d.Remove("removed")

		err := d.Commit([]string{"gen*"}, func() error {
			writeFile(t, d.onDisk(savedFile), "the user's\n")
			writeFile(t, d.onDisk("generated"), "the generator's\n")
			return finishErr
		})

		if !errors.Is(err, finishErr) {
			t.Fatalf("%s: Commit() = %v, want %v", savedFile, err, finishErr)
		}
		archive := regexp.MustCompile(`bin/\S+\.txt`).FindString(err.Error())
		if archive == "" || !strings.HasSuffix(err.Error(), "\n  "+savedFile) {
			t.Fatalf("%s: Commit() = %v, want it to name the file and its copy", savedFile, err)
		}
		wantCopies[archive] += "-- " + savedFile + " --\nthe user's\n"
		wantFile(t, d.onDisk("old"), "before")
		wantFile(t, d.onDisk("removed"), "before")
		if New(dir).Has("api") {
			t.Errorf("%s: the new directory still exists, want it removed", savedFile)
		}
	}

	for archive, want := range wantCopies {
		wantFile(t, filepath.Join(dir, archive), want)
	}
}

// If no copy can be written, a rollback leaves the user's text where it is, and says so.
func TestALaterChangeStaysIfItCannotBeCopied(t *testing.T) {
	d := New(t.TempDir())
	writeFile(t, d.onDisk("bin"), "not a directory")
	writeFile(t, d.onDisk("old"), "before")
	writeFile(t, d.onDisk("untouched"), "before")
	for _, name := range []string{"old", "new", "untouched"} {
		d.Write(name, []byte("drafted"))
	}

	err := d.Commit(nil, func() error {
		writeFile(t, d.onDisk("old"), "the user's")
		writeFile(t, d.onDisk("new"), "the user's")
		return errors.New("failure")
	})

	if want := "not all files could be restored: new, old changed"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Commit() = %v, want an error containing %q", err, want)
	}
	wantFile(t, d.onDisk("old"), "the user's")
	wantFile(t, d.onDisk("new"), "the user's")
	wantFile(t, d.onDisk("untouched"), "before")
}
