// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// New wraps the underlying error, so that callers can inspect it with errors.Is.
func TestErrorForAConfigKeepsItsCause(t *testing.T) {
	config := &rest.Config{Host: "https://127.0.0.1:1"}
	config.CAFile = filepath.Join(t.TempDir(), "missing.crt")

	_, err := New(config, Options{})

	expect.ErrorIs(t, "New", err, fs.ErrNotExist)
}

// New sets APIPath before it notices that the config is invalid. It must do that on a copy.
func TestInvalidConfigIsRefusedAndNotChanged(t *testing.T) {
	invalidCA := rest.TLSClientConfig{CAData: []byte("not PEM")}
	tests := map[string]struct {
		config  *rest.Config
		wantErr string
	}{
		"invalid certificate": {
			config:  &rest.Config{Host: "https://127.0.0.1", TLSClientConfig: invalidCA},
			wantErr: "root certificates",
		},
		"host with a path but no scheme": {
			config:  &rest.Config{Host: "127.0.0.1/path"},
			wantErr: "host must be a URL",
		},
	}
	for name, tc := range tests {
		_, err := New(tc.config, Options{})

		expect.Contains(t, name+": error", fmt.Sprint(err), tc.wantErr)
		expect.Equal(t, name+": the caller's APIPath", tc.config.APIPath, "")
	}
}
