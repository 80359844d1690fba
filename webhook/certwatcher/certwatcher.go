// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certwatcher

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/webhook/certwatcher/metrics"
)

// maxWatchInterval is half of the 10 s within which a new certificate must be
// used. If the files are read between the writes of the certificate and the
// key, they do not match until the next time.
const maxWatchInterval = 5 * time.Second

// CertWatcher holds the last valid certificate of its two files. It is safe for
// concurrent use. Create one with New.
type CertWatcher struct {
	// RWMutex guards the fields below. It is exported only for compatibility; do not use it.
	sync.RWMutex

	current  *tls.Certificate
	callback func(tls.Certificate)

	certPath, keyPath string
	interval          time.Duration
	log               logr.Logger

	// reading is held while the files are read and the callback runs, so that
	// certificates are always used in the right order.
	reading      sync.Mutex
	sum          [sha256.Size]byte // of the files of the current certificate
	lastError    string            // last error, which is logged only once
	expiryLogged bool              // whether it was logged that current has expired

	ended   chan struct{} // closed when Start ends
	endOnce sync.Once
}

// New reads the PEM files with the certificate chain, leaf first, and the
// private key. It returns an error if they contain no valid certificate. If a
// file is missing, os.IsNotExist is true for the error. The files are read
// again only while Start or Watch runs, or by ReadCertificate.
func New(certPath, keyPath string) (*CertWatcher, error) {
	cw := &CertWatcher{
		certPath: certPath,
		keyPath:  keyPath,
		interval: maxWatchInterval,
		log:      log.Log.WithName("controller-runtime").WithName("certwatcher").WithValues("cert", certPath, "key", keyPath),
		ended:    make(chan struct{}),
	}
	if err := cw.ReadCertificate(); err != nil {
		return nil, err
	}
	return cw, nil
}

// WithWatchInterval sets how often the files are read, and returns cw. The
// default and maximum is 5 s. Call it before Start and Watch. Zero and negative
// values are ignored.
func (cw *CertWatcher) WithWatchInterval(interval time.Duration) *CertWatcher {
	if interval > 0 {
		cw.interval = min(interval, maxWatchInterval)
	}
	return cw
}

// RegisterCallback sets a function that is called with the current certificate,
// before RegisterCallback returns, and with every new one. There is only one
// callback. The files are not read again while it runs, and it must not call
// RegisterCallback or ReadCertificate.
func (cw *CertWatcher) RegisterCallback(callback func(tls.Certificate)) {
	cw.reading.Lock()
	defer cw.reading.Unlock()
	cw.Lock()
	cw.callback = callback
	current := cw.current
	cw.Unlock()
	if callback != nil && current != nil {
		callback(*current)
	}
}

// GetCertificate returns the current certificate. Use it as
// tls.Config.GetCertificate.
func (cw *CertWatcher) GetCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	cw.RLock()
	defer cw.RUnlock()
	return cw.current, nil
}

// Start reads the files regularly until ctx ends. If they are invalid, this is
// logged and the current certificate stays in use. Start always returns nil and
// can be called once.
func (cw *CertWatcher) Start(ctx context.Context) error {
	defer cw.endOnce.Do(func() { close(cw.ended) })
	cw.log.Info("Starting certificate watcher", "interval", cw.interval)
	cw.poll(ctx.Done())
	return nil
}

// Watch reads the files regularly until Start returns. It is not needed if
// Start is called.
func (cw *CertWatcher) Watch() { cw.poll(cw.ended) }

// NeedLeaderElection returns false: every replica needs its certificate.
func (*CertWatcher) NeedLeaderElection() bool { return false }

// String returns the name of the watcher for errors and logs.
func (cw *CertWatcher) String() string { return "certificate watcher of " + cw.certPath }

func (cw *CertWatcher) poll(done <-chan struct{}) {
	ticker := time.NewTicker(cw.interval)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		if err := cw.ReadCertificate(); err != nil {
			cw.logReadError(err)
		}
		cw.logExpiry()
	}
}

// ReadCertificate reads the files now. If they have changed, it stores the new
// certificate and calls the callback before it returns. After an error, the
// current certificate stays in use.
func (cw *CertWatcher) ReadCertificate() error {
	cw.reading.Lock()
	defer cw.reading.Unlock()
	metrics.ReadCertificateTotal.Inc()
	changed, err := cw.read()
	if err != nil {
		metrics.ReadCertificateErrors.Inc()
		return err
	}
	cw.lastError = ""
	if changed == nil {
		return nil
	}
	cw.Lock()
	cw.current = changed
	callback := cw.callback
	cw.Unlock()
	cw.expiryLogged = false
	cw.log.Info("Updated current TLS certificate", "notAfter", changed.Leaf.NotAfter)
	if callback != nil {
		callback(*changed)
	}
	return nil
}

// read returns the certificate of the files, or nil if they have not changed.
// It compares the complete files, because a renewal can change only an
// intermediate certificate.
func (cw *CertWatcher) read() (*tls.Certificate, error) {
	// These errors contain the file name. They are not wrapped, because os.IsNotExist does not unwrap.
	certPEM, err := os.ReadFile(cw.certPath)
	if err != nil {
		return nil, err
	}
	keyPEM, err := os.ReadFile(cw.keyPath)
	if err != nil {
		return nil, err
	}
	certSum, keySum := sha256.Sum256(certPEM), sha256.Sum256(keyPEM)
	sum := sha256.Sum256(append(certSum[:], keySum[:]...))
	if sum == cw.sum {
		return nil, nil
	}
	certificate, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("certificate %s with key %s: %w", cw.certPath, cw.keyPath, err)
	}
	cw.sum = sum
	return &certificate, nil
}

func (cw *CertWatcher) logReadError(err error) {
	cw.reading.Lock()
	defer cw.reading.Unlock()
	if text := err.Error(); text != cw.lastError {
		cw.lastError = text
		cw.log.Error(err, "Cannot reload the certificate, keeping the current one")
	}
}

func (cw *CertWatcher) logExpiry() {
	cw.reading.Lock()
	defer cw.reading.Unlock()
	if cw.current == nil || cw.expiryLogged || time.Now().Before(cw.current.Leaf.NotAfter) {
		return
	}
	cw.expiryLogged = true
	cw.log.Info("The certificate has expired and was not renewed", "notAfter", cw.current.Leaf.NotAfter)
}
