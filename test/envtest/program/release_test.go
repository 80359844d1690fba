// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The API server binary is downloaded if its source is that of a release, and compiled otherwise.
// The binaries in these tests print where they came from, such as "released" or "compiled".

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

// writePrebuilt fills dir as BuildFor does, with a script that prints output. It returns the
// checksum.
func writePrebuilt(t *testing.T, dir, output string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	write(t, dir, map[string]string{"script": "#!/bin/sh\nprintf " + output + "\n"})
	must(t, pack(filepath.Join(dir, "script"), filepath.Join(dir, thisBinary)))
	must(t, writeChecksums(dir))

	list, err := os.ReadFile(filepath.Join(dir, checksums))
	must(t, err)
	return findChecksum(string(list), thisBinary)
}

// findAndRun downloads or compiles the binary, and runs it. It returns the binary's output, and the
// messages that the user saw before.
func findAndRun(t *testing.T, s source) (output, messages string) {
	t.Helper()
	_, output, messages = found(t, s)
	t.Logf("messages: %q", messages)
	return output, messages
}

// releaseFixture is a clone whose source is that of a release, and the host of that release.
type releaseFixture struct {
	source
	host    *httptest.Server
	hostDir string // the directory that the host serves
}

func newReleaseFixture(t *testing.T) *releaseFixture {
	alone(t) // Use an empty cache.
	t.Setenv(envPrebuilt, "")
	fixture := &releaseFixture{source: tree(t, "compiled"), hostDir: t.TempDir()}
	fixture.host = httptest.NewServer(http.FileServer(http.Dir(fixture.hostDir)))
	t.Cleanup(fixture.host.Close)

	id, err := fixture.id()
	must(t, err)
	sum := writePrebuilt(t, filepath.Join(fixture.hostDir, releaseTag), "released")
	fixture.release = release{
		Address: fixture.host.URL, Tag: releaseTag, Source: id,
		Checksums: map[string]string{thisBinary: sum},
	}
	return fixture
}

// useModule replaces the clone with a version from a module proxy.
func (fixture *releaseFixture) useModule(t *testing.T, version, output string) {
	publish(t, version, files(output))
	fixture.folder, fixture.version = "", version
}

// Whichever version the source has, the released binary is used as long as the files are the same.
func TestReleaseIsDownloaded(t *testing.T) {
	for name, version := range map[string]string{"clone": "", "tag": releaseTag, "later commit": laterCommit} {
		for _, location := range []string{"unset", "release page", "mirror"} {
			t.Run(name+"/"+location, func(t *testing.T) {
				fixture := newReleaseFixture(t)
				if version != "" {
					fixture.useModule(t, version, "compiled")
				}
				locations := map[string]string{"unset": "", "release page": fixture.host.URL, "mirror": fixture.hostDir}
				t.Setenv(envPrebuilt, locations[location])

				output, messages := findAndRun(t, fixture.source)

				expect.Equal(t, "binary", output, "released")
				expect.Equal(t, "lines in "+messages, strings.Count(messages, "\n"), 1)
			})
		}
	}
}

// If the release cannot be used, one line gives the reason, and then the binary is compiled.
func TestReleaseCannotBeUsed(t *testing.T) {
	const differs = "differs from that of release " + releaseTag
	tests := map[string]struct {
		change     func(*testing.T, *releaseFixture)
		wantReason string
	}{
		"changed clone": {
			change: func(t *testing.T, fixture *releaseFixture) {
				write(t, fixture.folder, files("compiled anew"))
			},
			wantReason: differs,
		},
		"changed commit": {
			change: func(t *testing.T, fixture *releaseFixture) {
				fixture.useModule(t, laterCommit, "compiled anew")
			},
			wantReason: differs,
		},
		"changed and vendored clone of the tag, with a mirror": {
			change: func(t *testing.T, fixture *releaseFixture) {
				fixture.version = releaseTag
				write(t, fixture.folder, files("compiled anew"))
				t.Setenv(envPrebuilt, fixture.hostDir)
			},
			wantReason: differs,
		},
		"another platform": {
			change:     func(_ *testing.T, fixture *releaseFixture) { clear(fixture.release.Checksums) },
			wantReason: "has no " + thisBinary,
		},
		"no network": {
			change:     func(_ *testing.T, fixture *releaseFixture) { fixture.host.Close() },
			wantReason: "dial",
		},
		"missing file": {
			change:     func(t *testing.T, fixture *releaseFixture) { must(t, os.RemoveAll(fixture.hostDir)) },
			wantReason: "404",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			fixture := newReleaseFixture(t)
			tc.change(t, fixture)

			output, messages := findAndRun(t, fixture.source)

			if !strings.HasPrefix(output, "compiled") {
				t.Errorf("the binary prints %q, want it to begin with compiled", output)
			}
			_, rest, _ := strings.Cut(messages, "cannot be downloaded: ")
			reason, nextLines, _ := strings.Cut(rest, "\n")
			expect.Contains(t, "reason", reason, tc.wantReason)
			if !strings.HasPrefix(nextLines, building) {
				t.Errorf("the reason is followed by %q, want %q", nextLines, building)
			}
		})
	}
}

// The checksum recorded in the source decides, not the one on the host. So a binary that was
// replaced or added on the host is rejected, however the host's address is spelt.
func TestReleaseIsCheckedAgainstTheRecord(t *testing.T) {
	fixture := newReleaseFixture(t)
	writePrebuilt(t, filepath.Join(fixture.hostDir, releaseTag), "replaced")
	writePrebuilt(t, filepath.Join(fixture.hostDir, fixture.release.Source), "added")

	withPassword := strings.Replace(fixture.host.URL, "//", "//me:password@", 1)
	for _, location := range []string{"", fixture.host.URL, fixture.host.URL + "/", withPassword} {
		t.Setenv(envPrebuilt, location)

		_, err := fixture.find(t.Context(), io.Discard)

		expect.ErrorIs(t, envPrebuilt+"="+location, err, errChecksum)
	}
}

// A mirror has a directory for each version.
func TestExistingDirectoriesOfBinaries(t *testing.T) {
	for name, tc := range map[string]struct {
		source source
		dir    string
	}{
		"own build of a release":      {source: source{version: releaseTag}, dir: releaseTag},
		"commit":                      {source: source{version: laterCommit}, dir: laterCommit},
		"vendored clone that is gone": {source: source{version: "v0.1.0"}, dir: "v0.1.0"},
	} {
		t.Run(name, func(t *testing.T) {
			tc.source.release = newReleaseFixture(t).release
			shared := t.TempDir()
			writePrebuilt(t, filepath.Join(shared, tc.dir), "shared")
			t.Setenv(envPrebuilt, shared)
			t.Setenv("PATH", "") // The go command must not be needed.

			output, _ := findAndRun(t, tc.source)

			expect.Equal(t, "binary", output, "shared")
		})
	}
}

// These versions only accompany a replace directive. A proxy's code for them must not be run.
func TestPlaceholderVersionsAreNotDownloaded(t *testing.T) {
	for _, version := range []string{"v0.1.0", "v0.0.0-00010101000000-000000000000"} {
		fixture := newReleaseFixture(t)
		fixture.useModule(t, version, "a stranger's")

		for _, recorded := range []release{{}, fixture.release} {
			_, err := source{version: version, release: recorded}.find(t.Context(), io.Discard)

			what := fmt.Sprintf("error for %s with the release %q", version, recorded.Tag)
			expect.Contains(t, what, fmt.Sprint(err), "leads to no clone")
		}
	}
}
