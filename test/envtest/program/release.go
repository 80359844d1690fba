// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

// releaseJSON is the JSON form of a release, as written by "make release". It is embedded so that
// it is also available in vendored copies and in builds with -trimpath.
//
//go:embed release.json
var releaseJSON []byte

// A release describes the most recently published API server binaries. It is the zero value if none
// have been published.
type release struct {
	// Address is the base URL. The binaries are at Address/Tag.
	Address string `json:"address"`
	Tag     string `json:"tag"`
	// Source is the sourceID of the source that the binaries were built from.
	Source string `json:"source"`
	// Checksums holds the SHA-256 checksums of the binaries, by file name.
	Checksums map[string]string `json:"checksums"`
}

func recordedRelease() (release, error) {
	var r release
	if err := json.Unmarshal(releaseJSON, &r); err != nil {
		return release{}, fmt.Errorf("read Wherry's test/envtest/program/release.json: %w; restore it from version control", err)
	}
	return r, nil
}

// isAt reports whether location is the release's own address, with or without a password.
func (r release) isAt(location string) bool {
	return credentials.ReplaceAllString(strings.TrimRight(location, "/"), "$1") == r.Address
}

// checkReleased returns an error unless the release's binaries were built from this source.
func (s source) checkReleased(ctx context.Context) error {
	dir := s.folder
	if dir == "" {
		if s.version == s.release.Tag {
			return nil
		}

		// The version differs from the release's, but most commits don't change the server, so the source
		// may still be the same. Download it to compare, which a build would have to do anyway.
		var err error
		dir, err = s.download(ctx, os.TempDir()) // the go command ignores a go.mod there
		if err != nil {
			// Omit the cause, because the build that follows will repeat the download and report it.
			return fmt.Errorf("its source is not available to compare with release %s", s.release.Tag)
		}
	}

	id, err := sourceID(dir)
	if err != nil {
		return err
	}
	if id != s.release.Source {
		return fmt.Errorf("its source in %s differs from that of release %s", dir, s.release.Tag)
	}
	return nil
}
