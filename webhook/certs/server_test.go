// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/webhook"
)

func TestRunningServerKeepsItsCertificateTrusted(t *testing.T) {
	withRig(t, func(r *rig) {
		// The option runs within Start, which then fails before it listens.
		var server webhook.Server
		var config *tls.Config
		whileRunning := func(c *tls.Config) {
			config = c
			equal(r, server.(*renewingServer).WaitForConversions(r.Context()), true)
			equal(r, strings.Contains(fmt.Sprint(server.Start(r.Context())), "while the server is running"), true)
			r.configure(nil)
			synctest.Wait()
		}
		o := webhook.Options{CertDir: r.TempDir(), ClientCAName: "absent.crt", TLSOpts: []func(*tls.Config){whileRunning}}
		server, err := NewServer(r.Config(), o, options)
		r.must(err)
		equal(r, os.IsNotExist(server.Start(r.Context())), true)
		served, err := config.GetCertificate(nil)
		r.must(err)
		r.must(verify(&certificate{Certificate: *served}, r.published()))
	})
}

func TestOnlyADisabledServerNeedsNoValidConfig(t *testing.T) {
	for _, config := range []*rest.Config{nil, {Host: "127.0.0.1:port"}} {
		for _, port := range []int{-1, 0} {
			_, err := NewServer(config, webhook.Options{Port: port}, options)
			if (err == nil) != (port < 0) {
				t.Errorf("port %d with %v: got %v", port, config, err)
			}
		}
	}
}
