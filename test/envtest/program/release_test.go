// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	releaseTag  = "v0.10.0"
	laterCommit = "v0.0.0-20261201101010-0123456789ab"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// offer fills dir as BuildFor does, with a script that prints says. It returns the checksum.
func offer(t *testing.T, dir, says string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	write(t, dir, map[string]string{"script": "#!/bin/sh\nprintf " + says + "\n"})
	must(t, pack(filepath.Join(dir, "script"), filepath.Join(dir, thisBinary)))
	must(t, writeChecksums(dir))

	list, err := os.ReadFile(filepath.Join(dir, checksums))
	must(t, err)
	return findChecksum(string(list), thisBinary)
}

// releaseFixture is a clone whose source is that of a release, and the host of that release.
type releaseFixture struct {
	source
	host   *httptest.Server
	served string // the host's directory
}

func newReleaseFixture(t *testing.T) *releaseFixture {
	alone(t)
	t.Setenv(EnvPrebuilt, "")
	f := &releaseFixture{source: tree(t, "compiled"), served: t.TempDir()}
	f.host = httptest.NewServer(http.FileServer(http.Dir(f.served)))
	t.Cleanup(f.host.Close)

	id, err := f.id()
	must(t, err)
	sum := offer(t, filepath.Join(f.served, releaseTag), "released")
	f.release = release{Address: f.host.URL, Tag: releaseTag, Source: id, Checksums: map[string]string{thisBinary: sum}}
	return f
}

// useModule replaces the clone with a version from a module proxy.
func (f *releaseFixture) useModule(t *testing.T, version, says string) {
	publish(t, version, files(says))
	f.folder, f.version = "", version
}

func TestReleaseIsDownloaded(t *testing.T) {
	for name, version := range map[string]string{"clone": "", "tag": releaseTag, "later commit": laterCommit} {
		for _, location := range []string{"unset", "release page", "mirror"} {
			t.Run(name+"/"+location, func(t *testing.T) {
				f := newReleaseFixture(t)
				if version != "" {
					f.useModule(t, version, "compiled")
				}
				t.Setenv(EnvPrebuilt, map[string]string{"release page": f.host.URL, "mirror": f.served}[location])

				if _, says, told := found(t, f.source); says != "released" || strings.Count(told, "\n") != 1 {
					t.Errorf("got the binary %q after %q, want the released one after one line", says, told)
				}
			})
		}
	}
}

func TestReleaseCannotBeUsed(t *testing.T) {
	const differs = "differs from that of release " + releaseTag
	for _, c := range []struct {
		name, why string
		change    func(*testing.T, *releaseFixture)
	}{
		{"changed clone", differs, func(t *testing.T, f *releaseFixture) { write(t, f.folder, files("compiled anew")) }},
		{"changed commit", differs, func(t *testing.T, f *releaseFixture) { f.useModule(t, laterCommit, "compiled anew") }},
		{"changed and vendored clone of the tag, with a mirror", differs, func(t *testing.T, f *releaseFixture) {
			f.version = releaseTag
			write(t, f.folder, files("compiled anew"))
			t.Setenv(EnvPrebuilt, f.served)
		}},
		{"another platform", "has no " + thisBinary, func(_ *testing.T, f *releaseFixture) { clear(f.release.Checksums) }},
		{"no network", "dial", func(_ *testing.T, f *releaseFixture) { f.host.Close() }},
		{"missing file", "404", func(t *testing.T, f *releaseFixture) { must(t, os.RemoveAll(f.served)) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newReleaseFixture(t)
			c.change(t, f)

			_, says, told := found(t, f.source)
			_, why, _ := strings.Cut(told, "cannot be downloaded: ")
			why, next, _ := strings.Cut(why, "\n")
			if !strings.HasPrefix(says, "compiled") || !strings.Contains(why, c.why) || !strings.HasPrefix(next, building) {
				t.Errorf("got the binary %q after %q, want a compiled one after one line with %q", says, told, c.why)
			}
		})
	}
}

func TestReleaseIsCheckedAgainstTheRecord(t *testing.T) {
	f := newReleaseFixture(t)
	offer(t, filepath.Join(f.served, releaseTag), "replaced")
	offer(t, filepath.Join(f.served, f.release.Source), "added")

	for _, location := range []string{"", f.host.URL, f.host.URL + "/", strings.Replace(f.host.URL, "//", "//me:password@", 1)} {
		t.Setenv(EnvPrebuilt, location)
		if _, err := f.find(t.Context(), io.Discard); !errors.Is(err, errChecksum) {
			t.Errorf("%s=%s: got %v, want %v", EnvPrebuilt, location, err, errChecksum)
		}
	}
}

func TestExistingDirectoriesOfBinaries(t *testing.T) {
	clone := t.TempDir()
	write(t, clone, map[string]string{"README.md": "page\n", "go.sum": "", "main.go": "package main\n", "x_test.go": ""})

	for name, c := range map[string]struct {
		source
		dir string // as release 0.9.0 names it
	}{
		"clone":                       {source{folder: clone}, "source-c59eee5571a7"},
		"own build of a release":      {source{version: releaseTag}, releaseTag},
		"commit":                      {source{version: laterCommit}, laterCommit},
		"vendored clone":              {source{folder: clone, version: "v0.1.0"}, "v0.1.0"},
		"vendored clone that is gone": {source{version: "v0.1.0"}, "v0.1.0"},
	} {
		t.Run(name, func(t *testing.T) {
			c.release = newReleaseFixture(t).release
			shared := t.TempDir()
			offer(t, filepath.Join(shared, c.dir), "shared")
			t.Setenv(EnvPrebuilt, shared)
			t.Setenv("PATH", "")

			if _, says, told := found(t, c.source); says != "shared" {
				t.Errorf("got the binary %q after %q, want the shared one", says, told)
			}
		})
	}
}

func TestPlaceholderVersionsAreNotDownloaded(t *testing.T) {
	for _, version := range []string{"v0.1.0", "v0.0.0-00010101000000-000000000000"} {
		f := newReleaseFixture(t)
		f.useModule(t, version, "a stranger's")

		for _, recorded := range []release{{}, f.release} {
			_, err := source{version: version, release: recorded}.find(t.Context(), io.Discard)
			if err == nil || !strings.Contains(err.Error(), "leads to no clone") {
				t.Errorf("%s with the release %q: got %v, want an error about the missing clone", version, recorded.Tag, err)
			}
		}
	}
}
