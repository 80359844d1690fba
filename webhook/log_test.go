// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A server logs each step of its life exactly once, and nothing else.
func TestLogOfAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make(chan string, 100)
		redirectLog(t, func(line string) { lines <- line })
		dir := t.TempDir()
		caPEM := newKeyPair(t).cert
		write(t, dir, "ca.crt", caPEM)
		server := &DefaultServer{Options: Options{
			CertDir:      dir,
			ClientCAName: "ca.crt",
			TLSOpts:      withConfigForClient(nil, nil), // lets the server start without certificate files
		}}

		server.Register("/hook", http.NotFoundHandler())
		stopServer := newMemoryNetwork().run(t, server)
		expectNewLines(t, lines, "start", []string{
			`"path"="/hook"`,
			"Starting webhook server",
			"GetConfigForClient must return a certificate",
			`"port"=9443`,
		})

		// A damaged CA file is reported once, and again only if it was repaired in between.
		for range 2 {
			write(t, dir, "ca.crt", []byte("damaged"))
			expectNewLines(t, lines, "damaged file", []string{"the file contains no certificate"})
			expectNewLines(t, lines, "still damaged", nil)

			write(t, dir, "ca.crt", caPEM)
			expectNewLines(t, lines, "repaired file", nil)
		}

		requireNoError(t, stopServer())
		expectNewLines(t, lines, "stop", []string{"Shutting down webhook server"})

		requireNoError(t, NewServer(Options{Port: disabledPort}).Start(t.Context()))
		expectNewLines(t, lines, "disabled server", []string{"disabled"})
	})
}

// redirectLog passes the lines of the root logger to record until the test ends.
func redirectLog(t *testing.T, record func(line string)) {
	original := log.Log
	t.Cleanup(func() { log.Log = original })
	log.Log = funcr.New(func(_, line string) { record(line) }, funcr.Options{})
}

// expectNewLines waits until the server has reloaded its files. It then drains lines, which must
// have one line for each of the wanted substrings, in order.
func expectNewLines(t *testing.T, lines <-chan string, step string, want []string) {
	t.Helper()
	time.Sleep(reloadWithin)
	synctest.Wait()

	if len(lines) != len(want) {
		t.Fatalf("%s: got %d log lines, want %d: %q", step, len(lines), len(want), want)
	}
	for _, text := range want {
		expect.Contains(t, step+": log line", <-lines, text)
	}
}
