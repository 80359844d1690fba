// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package situations_test runs every reconciler of the guides and examples through the same
// situations, such as a restore from a backup, on the simulated cluster.
//
// One case is one reconciler in one situation. situations_test.go has the usual test of each
// situation. Each reconciler has a row in guides_test.go, patterns_test.go or examples_test.go,
// with its input and the expected children. To add a reconciler, add a row; table_test.go explains
// the fields. To run one case:
//
//	make test-long PKG=./test/integration/situations RUN=TestSituations/rotation/restore
package situations_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	database "github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	hostedapi "github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// root is the path of the repository.
const root = "../../../"

var (
	sharedEnv = &envtest.Environment{Cluster: true, ErrorIfCRDPathMissing: true, CRDDirectoryPaths: []string{
		root + "examples/patterns/api/crds.yaml",
		root + "examples/hosted/api/crd.yaml",
		root + "examples/database/crd.yaml",
		root + "examples/operator/config/crd/bases",
		root + "examples/guides/v1alpha1/sites.yaml",
		"testdata/tutorial/crd.yaml",
	}}
	scheme    *runtime.Scheme
	globalLog syncBuffer // what is logged without a manager's logger
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(globalLog.logger())
	os.Exit(harness.Run(m, sharedEnv, func(*rest.Config) (err error) {
		if scheme, err = database.NewScheme(); err != nil {
			return err
		}
		return errors.Join(
			clientgoscheme.AddToScheme(scheme),
			api.AddToScheme(scheme),
			hostedapi.AddToScheme(scheme),
			v1alpha1.AddToScheme(scheme),
		)
	}))
}

// A new example or guide must not be left out of TestSituations.
func TestEachReconcilerHasARow(t *testing.T) {
	var covered []string
	for _, r := range rows() {
		covered = append(covered, r.sources...)
	}

	checkFile := func(path string, _ fs.DirEntry, err error) error {
		// These are the stages of an upgrade, which test/integration/cluster runs in turn.
		if path == "examples/guides/movetokeep" {
			return fs.SkipDir
		}
		// It needs a real Gitea, so its own tests cover the situations.
		if path == "examples/gitea" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source := readFile(t, path)
		hasReconciler := strings.Contains(source, ") Reconcile(") || strings.Contains(source, "external.Reconciler[")
		if hasReconciler && !slices.Contains(covered, path) {
			t.Errorf("%s has a reconciler, but is in the sources of no row", path)
		}
		return nil
	}
	harness.Must(t, fs.WalkDir(os.DirFS(root), "examples", checkFile))
}

// readFile returns a file of the repository.
func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	harness.Must(t, err)
	return string(text)
}

// codeBlock returns the first fenced block of a Markdown page with an info string, such as "yaml".
func codeBlock(t *testing.T, page, info string) string {
	t.Helper()
	_, after, found := strings.Cut(readFile(t, page), "```"+info+"\n")
	if !found {
		t.Fatalf("%s has no block %q", page, info)
	}
	block, _, _ := strings.Cut(after, "```")
	return block
}
