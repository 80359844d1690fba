// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// TestNeighbours runs make deploy and make undeploy in namespaces that others may use too.
func TestNeighbours(t *testing.T) {
	if testing.Short() {
		t.Skip("deploying a project a dozen times takes a minute or more, and needs kubectl")
	}
	t.Parallel()
	repo, err := top(t.Context())
	must(t, err)

	r := newReader(t, repo)
	r.run(t, step{text: `go -C wherry/cmd/wherry install
"$GOBIN/wherry" new backup --module github.com/you/backup --group storage.acme.io --kind Backup
cd backup
`})
	lines := strings.Split(r.do(t, "go run github.com/wherry-dev/wherry/test/envtest/build"), "\n")
	server, script := lines[len(lines)-1], filepath.Join(repo, "test/release/testdata/shipping/neighbours.sh")

	const cases = "new shared unlabelled joined earlier terminating restricted absent several " +
		"unavailable invalid exported annotated named terminal variable remote prefixed offline printed"
	for name := range strings.FieldsSeq(cases) {
		t.Run(name, func(t *testing.T) {
			r.do(t, fmt.Sprintf("'%s' --storage=memory --cluster exec -- sh '%s' '%s' %s", server, script, t.TempDir(), name))
		})
	}
}
