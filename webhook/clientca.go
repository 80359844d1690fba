// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
)

// clientCAInterval is how often the file is read.
const clientCAInterval = 5 * time.Second

// clientCA watches the file with the CA certificates for client certificates.
type clientCA struct {
	file    string
	log     logr.Logger
	current atomic.Pointer[x509.CertPool]

	lastPEM   []byte // last content of the file; used by read only
	lastError string // last error, which is logged only once
}

// newClientCA reads the file.
func newClientCA(file string, log logr.Logger) (*clientCA, error) {
	c := &clientCA{file: file, log: log.WithValues("clientCA", file)}
	c.current.Store(x509.NewCertPool()) // stays while the file is empty; nil would stand for the CAs of the system
	return c, c.read()
}

// require makes config, and each clone of it, demand a client certificate of
// the current CA. If config has a GetConfigForClient, that is called first. A
// result of it with other ClientCAs is used as it is.
func (c *clientCA) require(config *tls.Config) {
	first, choose := c.current.Load(), config.GetConfigForClient
	config.ClientCAs, config.ClientAuth = first, tls.RequireAndVerifyClientCert
	// A resumed session would not be verified with the current CA.
	config.SessionTicketsDisabled = true
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (chosen *tls.Config, err error) {
		if choose != nil {
			if chosen, err = choose(hello); err != nil {
				return nil, err
			}
		}
		chosen = cmp.Or(chosen, config)
		if chosen.ClientCAs == first {
			chosen = chosen.Clone()
			chosen.ClientCAs = c.current.Load()
		}
		return chosen, nil
	}
}

// read reloads the file if it has changed. After an error, the old CA stays in
// use.
func (c *clientCA) read() error {
	pem, err := os.ReadFile(c.file)
	if err != nil {
		return err // not wrapped: os.IsNotExist does not unwrap
	}
	if bytes.Equal(pem, c.lastPEM) {
		return nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return fmt.Errorf("client CA %s: the file contains no certificate", c.file)
	}
	c.lastPEM = pem
	c.current.Store(pool)
	return nil
}

func (c *clientCA) poll(ctx context.Context) {
	ticker := time.NewTicker(clientCAInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		err := c.read()
		if err != nil && err.Error() != c.lastError {
			c.lastError = err.Error()
			c.log.Error(err, "Cannot reload the client CA, keeping the current one")
		} else if err == nil {
			c.lastError = ""
		}
	}
}
