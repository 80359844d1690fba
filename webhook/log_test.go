// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/client/log"
)

func TestLogOfAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines, original := make(chan string, 100), log.Log
		defer func() { log.Log = original }()
		log.Log = funcr.New(func(_, line string) { lines <- line }, funcr.Options{})
		expect := func(texts ...string) {
			t.Helper()
			time.Sleep(reloadWithin)
			synctest.Wait()
			if len(lines) != len(texts) {
				t.Fatalf("got %d lines, want %q", len(lines), texts)
			}
			for _, want := range texts {
				got := <-lines
				if !strings.Contains(got, want) {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
		dir, ca := t.TempDir(), newKeyPair(t).cert
		write(t, dir, "ca.crt", ca)
		s := &DefaultServer{Options: Options{CertDir: dir, ClientCAName: "ca.crt", TLSOpts: choosing(nil, nil)}}
		s.Register("/x", say("x"))
		stop := newMemoryNetwork().run(t, s)
		expect(`"path"="/x"`, "Starting webhook server", "GetConfigForClient must", `"port"=9443`)
		for range 2 {
			write(t, dir, "ca.crt", []byte("damaged"))
			expect("the file contains no certificate")
			expect()
			write(t, dir, "ca.crt", ca)
			expect()
		}
		must(t, stop())
		must(t, NewServer(Options{Port: -1}).Start(t.Context()))
		expect("Shutting down webhook server", "disabled")
	})
}
