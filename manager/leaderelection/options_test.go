// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"fmt"
	"os"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Without LeaderElectionNamespace, the namespace is read from the service account's file.
func TestNamespaceOfThePodIsTheDefault(t *testing.T) {
	originalFile := namespaceFile
	defer func() { namespaceFile = originalFile }()
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{"valid": "from-file\n", "blank": "\n"} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	tests := map[string]struct{ file, option, wantLease, wantErr string }{
		"from the file":   {file: "valid", wantLease: "from-file/lock"},
		"the option wins": {file: "valid", option: "from-option", wantLease: "from-option/lock"},
		"blank file":      {file: "blank", wantErr: "blank is empty"},
		"unreadable file": {file: ".", wantErr: "find the namespace"}, // a directory
		"no file":         {file: "missing", wantErr: "not running in-cluster"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			namespaceFile = tc.file
			options := Options{LeaderElection: true, LeaderElectionID: "lock", LeaderElectionNamespace: tc.option}

			lock, err := NewResourceLock(&rest.Config{}, nil, options)

			if tc.wantErr != "" {
				expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			expect.Equal(t, "namespace and name of the Lease", lock.Describe(), tc.wantLease)
		})
	}
}

func TestBadConfigGivesNoLock(t *testing.T) {
	invalidCA := &rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: []byte("junk")}}
	options := Options{LeaderElection: true, LeaderElectionID: "lock", LeaderElectionNamespace: "ns"}

	lock, err := NewResourceLock(invalidCA, nil, options)

	if err == nil {
		t.Error("NewResourceLock succeeded, want an error")
	}
	expect.Equal(t, "lock", lock, nil)
}
