// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const signInPage = "<!DOCTYPE html>\n<html><head><title>Sign in</title></head><body><form></form></body></html>\n"

func TestAnswerThatIsNoGzipFileCountsAsMissing(t *testing.T) {
	for name, answer := range map[string]string{"sign-in page": signInPage, "empty": ""} {
		for _, location := range []string{"release", "mirror"} {
			t.Run(name+"/"+location, func(t *testing.T) {
				f := newReleaseFixture(t)
				write(t, filepath.Join(f.served, releaseTag), map[string]string{thisBinary: answer})
				if location == "mirror" {
					t.Setenv(EnvPrebuilt, f.served)
				}

				_, says, told := found(t, f.source)
				if want := thisBinary + " is not a gzip file"; says != "compiled yes" || !strings.Contains(told, want) {
					t.Errorf("got the binary %q after %q, want a compiled one after %q", says, told, want)
				}
			})
		}
	}
}

func TestMirrorIsSearchedPastASignInPage(t *testing.T) {
	f := newReleaseFixture(t)
	t.Setenv(EnvPrebuilt, f.served)
	first := filepath.Join(f.served, f.release.Source)
	offer(t, first, "removed")
	write(t, first, map[string]string{thisBinary: signInPage})

	if _, says, told := found(t, f.source); says != "released" {
		t.Errorf("got the binary %q after %q, want the released one", says, told)
	}
}

func TestTruncatedBinaryStaysAnError(t *testing.T) {
	f := newReleaseFixture(t)
	must(t, os.Truncate(filepath.Join(f.served, releaseTag, thisBinary), 5))

	if _, err := f.find(t.Context(), io.Discard); !errors.Is(err, errChecksum) {
		t.Errorf("got %v, want %v", err, errChecksum)
	}
}
