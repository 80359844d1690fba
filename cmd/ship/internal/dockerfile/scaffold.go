// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package dockerfile

import (
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"strings"
)

// recordFile has the project's scaffold without the user's edits. Its format is stored data, which
// the type Record in cmd/wherry/internal/scaffold describes.
const recordFile = "hack/scaffold.txtar"

// uneditedDockerfile returns the Dockerfile in the text of a recordFile.
func uneditedDockerfile(record string) (string, error) {
	packed := entry(strings.ReplaceAll(record, "\r\n", "\n"), "scaffold.txtar.gz.base64")
	reader, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	if err != nil {
		return "", err
	}
	archive, err := io.ReadAll(reader)
	if err != nil {
		return "", err
	}

	dockerfile := entry(string(archive), "base/Dockerfile")
	if dockerfile == "" {
		return "", errors.New("it has no Dockerfile")
	}
	return dockerfile, nil
}

// entry returns a file of a txtar archive, or "". Operators would otherwise need the module of the
// txtar package for this alone.
func entry(archive, name string) string {
	_, rest, _ := strings.Cut("\n"+archive, "\n-- "+name+" --\n")
	text, _, _ := strings.Cut(rest, "\n-- ")
	return text
}
