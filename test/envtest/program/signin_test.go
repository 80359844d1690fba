// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A proxy may answer a download with the status 200 and its sign-in page. The binaries in these
// tests print where they came from: "released" if downloaded, and "compiled yes" if built locally.

const signInPage = "<!DOCTYPE html>\n<html><head><title>Sign in</title></head><body><form></form></body></html>\n"

// Such an answer is no checksum error: the user is told about it, and the binary is compiled.
func TestAnswerThatIsNoGzipFileCountsAsMissing(t *testing.T) {
	for name, answer := range map[string]string{"sign-in page": signInPage, "empty": ""} {
		for _, location := range []string{"release", "mirror"} {
			t.Run(name+"/"+location, func(t *testing.T) {
				fixture := newReleaseFixture(t)
				write(t, filepath.Join(fixture.hostDir, releaseTag), map[string]string{thisBinary: answer})
				if location == "mirror" {
					t.Setenv(envPrebuilt, fixture.hostDir)
				}

				output, messages := findAndRun(t, fixture.source)

				expect.Equal(t, "binary", output, "compiled yes")
				expect.Contains(t, "messages", messages, thisBinary+" is not a gzip file")
			})
		}
	}
}

// A mirror is searched by the source's hash first, and then by the release's tag.
func TestMirrorIsSearchedPastASignInPage(t *testing.T) {
	fixture := newReleaseFixture(t)
	t.Setenv(envPrebuilt, fixture.hostDir)
	dirByHash := filepath.Join(fixture.hostDir, fixture.release.Source)
	writePrebuilt(t, dirByHash, "overwritten")
	write(t, dirByHash, map[string]string{thisBinary: signInPage})

	output, _ := findAndRun(t, fixture.source)

	expect.Equal(t, "binary", output, "released")
}

// A file that begins like a gzip file is a damaged download, not a sign-in page.
func TestTruncatedBinaryStaysAnError(t *testing.T) {
	fixture := newReleaseFixture(t)
	must(t, os.Truncate(filepath.Join(fixture.hostDir, releaseTag, thisBinary), 5))

	_, err := fixture.find(t.Context(), io.Discard)

	expect.ErrorIs(t, "find", err, errChecksum)
}
