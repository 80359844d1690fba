// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// downloadProgram tries to save the user a build by downloading a prebuilt API server binary for
// the source s. It writes the binary to the file target, and reports whether it succeeded.
//
// If the binary is unavailable, downloadProgram writes the reason to progress and returns false
// with no error, because the caller can build the binary instead. A checksum mismatch, however, is
// an error.
func (s source) downloadProgram(ctx context.Context, target string, progress io.Writer) (bool, error) {
	location := cmp.Or(os.Getenv(envPrebuilt), s.release.Address)
	if location == "" || location == "off" {
		return false, nil
	}
	remote, err := openPrebuilt(location)
	if err != nil {
		return false, err
	}

	if s.release.isAt(location) {
		err = s.installFromRelease(ctx, remote, target, progress)
	} else {
		err = s.installFromMirror(ctx, remote, target, progress)
	}

	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		return false, fmt.Errorf("download the API server binary: %w", context.Cause(ctx))
	case errors.Is(err, errChecksum):
		return false, fmt.Errorf("download the API server binary: %w", err)
	}
	_, _ = fmt.Fprintf(progress, "the API server binary cannot be downloaded: %s\n", strings.ReplaceAll(err.Error(), "\n", "; "))
	return false, nil
}

// installFromRelease downloads the binary from the address where Wherry publishes its releases. It
// verifies the download against the checksums embedded in this package, and doesn't trust those
// served from that address.
func (s source) installFromRelease(ctx context.Context, remote *prebuilt, target string, progress io.Writer) error {
	want := checksum{value: s.release.Checksums[thisBinary], listedIn: "Wherry's release.json"}
	if want.value == "" {
		return fmt.Errorf("release %s has no %s", s.release.Tag, thisBinary)
	}
	if err := s.checkReleased(ctx); err != nil {
		return err
	}

	return remote.sub(s.release.Tag).install(ctx, want, target, progress)
}

// installFromMirror downloads the binary from a mirror, a location that the user has chosen with
// envPrebuilt. It verifies the download against the mirror's own checksums, because a team's own
// build of a release is not identical to the published binary.
func (s source) installFromMirror(ctx context.Context, remote *prebuilt, target string, progress io.Writer) error {
	id, err := s.id()
	if err != nil {
		return err
	}

	missingErr := remote.sub(id).installListed(ctx, target, progress)
	if !isMissing(missingErr) {
		return missingErr // success, or a failure that ends the search
	}

	// The last release's binaries are also suitable if the server's source hasn't changed since. Try
	// them last, because comparing the source may require the network.
	if s.release.Tag == "" || id == s.release.Tag {
		return missingErr
	}
	if err := s.checkReleased(ctx); err != nil {
		return errors.Join(missingErr, err)
	}
	return remote.sub(s.release.Tag).installListed(ctx, target, progress)
}

// isMissing reports whether err means that the server is working but doesn't have the binary. Any
// permanent HTTP error counts, because object stores return 403 for missing files.
func isMissing(err error) bool {
	_, hasStatus := errors.AsType[statusError](err)
	isPermanentStatus := hasStatus && !isTransient(err)
	return isPermanentStatus || errors.Is(err, errNotListed) || errors.Is(err, errNotGzip)
}
