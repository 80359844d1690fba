// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestLostObjectIsReportedWithoutSetLogger(t *testing.T) {
	defer log.SetOutput(log.Writer())
	for separator, lost := range map[string]bool{"": true, "...\n": true, "---\n": false} {
		var said strings.Builder
		log.SetOutput(&said)
		file := filepath.Join(t.TempDir(), "two.yaml")
		if err := os.WriteFile(file, []byte("kind: A\n"+separator+"kind: B\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(file); err != nil || strings.Contains(said.String(), "two.yaml") != lost {
			t.Errorf("separated by %q: error %v, report %q", separator, err, &said)
		}
	}
}
