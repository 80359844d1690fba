// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// init runs main instead of the tests if TestProgramLogs has started this process. main needs a
// process of its own, because it takes over the flags, the signals and the logger. This cannot wait
// for TestMain, which sets a logger: only the first logger counts.
func init() {
	if clusters := os.Getenv("FLEET_TEST_CLUSTERS"); clusters != "" {
		os.Args = []string{"fleet", "--clusters", clusters}
		main()
		os.Exit(0)
	}
}

// If main forgot to set a logger, the operator would run without any output.
func TestProgramLogs(t *testing.T) {
	// One kubeconfig serves as the operator's own, and as the only member of the fleet. Its server
	// can be a stub, because a cluster joins before the first request to it succeeds.
	home := httptest.NewServer(http.NotFoundHandler())
	defer home.Close()
	const config = "{current-context: a, contexts: [{name: a, context: {cluster: a}}], " +
		"clusters: [{name: a, cluster: {server: %q}}]}"
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	err := os.WriteFile(kubeconfig, fmt.Appendf([]byte("---\n"), config, home.URL), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	// Start the test binary again. The variable FLEET_TEST_CLUSTERS makes init call main.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(),
		"KUBECONFIG="+kubeconfig,
		"FLEET_TEST_CLUSTERS="+filepath.Dir(kubeconfig),
	)
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}

	// Read the log until it has the line, or until the process ends.
	const want = "A cluster has joined"
	output := ""
	for lines := bufio.NewScanner(stderr); !strings.Contains(output, want) && lines.Scan(); {
		output += lines.Text() + "\n"
	}
	cancel()
	err = cmd.Wait()

	if !strings.Contains(output, want) {
		t.Errorf("the program has not logged its cluster, and ended with %v after:\n%s",
			err, output)
	}
}
