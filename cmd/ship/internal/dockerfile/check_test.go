// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package dockerfile

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An edit replaces text in a file of the example project. The zero value changes nothing.
type edit struct{ from, to string }

func copyExample(t *testing.T, dir, name string, e edit) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../../examples/operator", name))
	if err != nil {
		t.Fatal(err)
	}
	expect.Contains(t, name, string(text), e.from)

	if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(string(text), e.from, e.to)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// recordScaffold records the Dockerfile in dir as the unedited one, in a checkout with Windows line
// endings. TestTutorial in test/release has the record that wherry new writes.
func recordScaffold(t *testing.T, dir string) {
	t.Helper()
	dockerfile, readErr := os.ReadFile(filepath.Join(dir, "Dockerfile"))
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	_, writeErr := fmt.Fprintf(writer, "0.24.0\n-- base/Dockerfile --\n%s-- previous/Dockerfile --\nFROM older\n", dockerfile)
	closeErr := writer.Close()

	record := "A comment.\r\n-- scaffold.txtar.gz.base64 --\r\n" + base64.StdEncoding.EncodeToString(packed.Bytes()) + "\r\n"
	err := errors.Join(readErr, writeErr, closeErr,
		os.Mkdir(filepath.Join(dir, "hack"), 0o700), os.WriteFile(filepath.Join(dir, recordFile), []byte(record), 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

// A check that cannot be made does not pass in silence.
func TestWithoutAScaffold(t *testing.T) {
	dir := t.TempDir()
	copyExample(t, dir, "Dockerfile", edit{})
	copyExample(t, dir, "Makefile", edit{})

	var out strings.Builder
	expect.ErrorIs(t, "Check without a record", Check(&out, dir, ""), nil)
	expect.Contains(t, "output", out.String(), "cannot tell whether you have edited it")

	recordScaffold(t, dir)
	expect.ErrorIs(t, "Truncate", os.Truncate(filepath.Join(dir, recordFile), 100), nil)
	expect.Contains(t, "error for a damaged record", fmt.Sprint(Check(&out, dir, "")), "is damaged")
}

// make image stops exactly if its image would lack something that the user has put in the Dockerfile.
func TestEdits(t *testing.T) {
	const distroless = "gcr.io/distroless/static:nonroot"
	withVersion := edit{"-ldflags=-s", `-ldflags="-s -X main.version=v1.2.3"`}
	otherRelease := edit{"COPY . .", "ENV GOFLAGS=-mod=mod\nCOPY . ."}
	tests := map[string]struct {
		dockerfile, makefile edit
		scaffold             edit
		baseImage, wantErr   string
	}{
		"unedited":                    {},
		"comment":                     {dockerfile: edit{"USER", "# Not root.\n\nUSER"}},
		"Windows line endings":        {dockerfile: edit{"\n", "\r\n"}},
		"newer Go from a mirror":      {dockerfile: edit{"docker.io/library/golang:1.27", "mirror.example.com/golang:1.28.1"}},
		"only BASE_IMAGE differs":     {baseImage: "alpine"},
		"same base in both":           {dockerfile: edit{distroless, "alpine"}, baseImage: "alpine"},
		"same flags in both":          {dockerfile: withVersion, makefile: withVersion},
		"scaffold of another release": {dockerfile: otherRelease, scaffold: otherRelease},

		"edit that another release has": {dockerfile: otherRelease, wantErr: "added: ENV GOFLAGS=-mod=mod\n"},
		"added file":                    {dockerfile: edit{"USER", "COPY data /data\nUSER"}, wantErr: "added: COPY data /data\n"},
		"removed user":                  {dockerfile: edit{"USER 65532:65532\n", ""}, wantErr: "removed: USER 65532:65532\n"},
		"another base":                  {dockerfile: edit{distroless, "alpine"}, baseImage: distroless, wantErr: "added: FROM alpine\n"},
		"other flags":                   {dockerfile: withVersion, wantErr: "main.version"},
		"cgo":                           {dockerfile: edit{"CGO_ENABLED=0", "CGO_ENABLED=1"}, wantErr: "CGO_ENABLED=1"},
		"a repeated line":               {dockerfile: edit{"USER", "COPY . .\nUSER"}, wantErr: "repeated"},
		"unfinished line":               {dockerfile: edit{`["/manager"]`, "[\"/manager\"]\nEXPOSE 80 \\"}, wantErr: "added: EXPOSE 80\n"},
		"another compiler":              {dockerfile: edit{"library/golang:1.27", "acme/go-fips:1.27"}, wantErr: "go-fips"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			copyExample(t, dir, "Dockerfile", tc.scaffold)
			recordScaffold(t, dir)
			copyExample(t, dir, "Dockerfile", tc.dockerfile)
			copyExample(t, dir, "Makefile", tc.makefile)

			err := Check(t.Output(), dir, tc.baseImage)

			if tc.wantErr == "" {
				expect.ErrorIs(t, "Check", err, nil)
				return
			}
			expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
			expect.Contains(t, "error", fmt.Sprint(err), "make docker-buildx")
		})
	}
}
