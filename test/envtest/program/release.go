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

// releaseJSON is written by make release. It is embedded, so that it also reaches vendor
// directories and builds with -trimpath.
//
//go:embed release.json
var releaseJSON []byte

// release describes the binaries that were published last. It is empty if there are none.
type release struct {
	// Address is a URL. The binaries are at Address/Tag.
	Address string `json:"address"`
	Tag     string `json:"tag"`
	// Source is the sourceID of what they were built from.
	Source string `json:"source"`
	// Checksums has their SHA-256 checksums, by file name.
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

		// Most commits do not change the server. A build would download its source too.
		var err error
		dir, err = s.download(ctx, os.TempDir()) // the go command ignores a go.mod in this directory
		if err != nil {
			return fmt.Errorf("its source is not available to compare with release %s", s.release.Tag) // the build will say why
		}
	}

	id, err := sourceID(dir, isBuildInput)
	if err != nil {
		return err
	}
	if id != s.release.Source {
		return fmt.Errorf("its source in %s differs from that of release %s", dir, s.release.Tag)
	}
	return nil
}
