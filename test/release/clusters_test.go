// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

// An operator that reads ~/.kube/config does not reach that cluster from make test, neither in its
// own process nor in the test's. It can still use a second cluster that the test starts.
func TestMakeTestStaysOffTheDevelopersCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("building and testing a project takes a minute")
	}
	t.Parallel()
	own := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		t.Errorf("the developer's cluster got a request for %s", request.URL)
	}))
	defer own.Close()

	home := t.TempDir()
	kubeconfig := filepath.Join(home, ".kube/config")
	text := fmt.Sprintf("{apiVersion: v1, kind: Config, current-context: a, "+
		"contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: %q}}]}", own.URL)
	write(t, kubeconfig, text)

	dir := newProject(t, "preview", "--module example.com/preview --group env.example.com --kind Preview")
	shell(t, dir, "rm test/e2e/preview_*_test.go")
	shell(t, ".", "cp -R testdata/clusters/. '"+dir+"'")
	insertBefore(t, filepath.Join(dir, "cmd/main.go"), "// +kubebuilder:scaffold:builder",
		"if err := controller.UseOtherClusters(ctx, mgr); err != nil { return err }\n")
	shell(t, dir, "go mod tidy")

	// Only the home directory is new. Go and the API server keep their caches.
	cache, err := os.UserCacheDir()
	must(t, err)
	shell(t, dir, fmt.Sprintf(`export GOCACHE="$(go env GOCACHE)" GOPATH="$(go env GOPATH)" GOENV="$(go env GOENV)" XDG_CACHE_HOME='%s'
HOME='%s' KUBECONFIG='%s' MAKEFLAGS= make test`, cache, home, kubeconfig))

	equal(t, "the developer's kubeconfig", read(t, kubeconfig), text)
}
