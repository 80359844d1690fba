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
	"slices"
	"strings"
)

// downloadProgram downloads the binary that was built from this source into the file target. If it
// is not available, it tells progress why and returns false. A wrong checksum is an error.
func (s source) downloadProgram(ctx context.Context, target string, progress io.Writer) (bool, error) {
	location := cmp.Or(os.Getenv(EnvPrebuilt), s.release.Address)
	if location == "" || location == "off" {
		return false, nil
	}
	from, err := openPrebuilt(location)
	if err != nil {
		return false, err
	}

	if s.release.isAt(location) {
		err = s.installFromRelease(ctx, from, target, progress)
	} else {
		err = s.installFromMirror(ctx, from, target, progress)
	}

	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		return false, fmt.Errorf("download the API server program: %w", context.Cause(ctx))
	case errors.Is(err, errChecksum):
		return false, fmt.Errorf("download the API server program: %w", err)
	}
	_, _ = fmt.Fprintf(progress, "the API server program cannot be downloaded: %s\n", strings.ReplaceAll(err.Error(), "\n", "; "))
	return false, nil
}

// installFromRelease trusts only the recorded checksums, and nothing that the address serves.
func (s source) installFromRelease(ctx context.Context, from *prebuilt, target string, progress io.Writer) error {
	want := checksum{value: s.release.Checksums[thisBinary], listedIn: "Wherry's release.json"}
	if want.value == "" {
		return fmt.Errorf("release %s has no %s", s.release.Tag, thisBinary)
	}
	if err := s.checkReleased(ctx); err != nil {
		return err
	}

	return from.sub(s.release.Tag).install(ctx, want, target, progress)
}

// installFromMirror searches a location that the user has chosen. It trusts the checksums there,
// because a team's own build of a release is not identical to the published one.
func (s source) installFromMirror(ctx context.Context, from *prebuilt, target string, progress io.Writer) error {
	names, err := s.directoryNames()
	if err != nil {
		return err
	}

	var missing error
	for _, name := range names {
		err := from.sub(name).installListed(ctx, target, progress)
		if !isMissing(err) {
			return err
		}
		missing = errors.Join(missing, err)
	}

	// The release is last, because the comparison can need the network.
	if s.release.Tag == "" || slices.Contains(names, s.release.Tag) {
		return missing
	}
	if err := s.checkReleased(ctx); err != nil {
		return errors.Join(missing, err)
	}
	return from.sub(s.release.Tag).installListed(ctx, target, progress)
}

// directoryNames returns the names of the directories that can have binaries of this source: the
// one that BuildFor writes, and then those that releases up to 0.9.0 looked for.
func (s source) directoryNames() ([]string, error) {
	id, err := s.id()
	if err != nil || s.folder == "" {
		return []string{id}, err
	}

	names := []string{id}
	if old, err := sourceID(s.folder, isNotTest); err == nil && old != id {
		names = append(names, old)
	}
	if isPlaceholder(s.version) {
		names = append(names, s.version)
	}
	return names, nil
}

// isMissing reports whether a server works, but lacks a binary. Object stores answer 403 for that.
func isMissing(err error) bool {
	_, answered := errors.AsType[statusError](err)
	return answered && !mayPass(err) || errors.Is(err, errNotListed) || errors.Is(err, errNotGzip)
}
