// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"k8s.io/client-go/rest"
)

func TestErrorForAConfigKeepsItsCause(t *testing.T) {
	config := &rest.Config{Host: "https://127.0.0.1:1"}
	config.CAFile = filepath.Join(t.TempDir(), "missing.crt")
	_, err := New(config, Options{})
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want an error that wraps that of the missing file", err)
	}
}
