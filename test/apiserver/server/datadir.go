// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	genericapiserver "k8s.io/apiserver/pkg/server"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

// dataDirPeriod is how often the server checks whether its data directory was deleted or replaced.
const dataDirPeriod = time.Second

// guardWrites adds an HTTP filter that rejects all writes once the data directory has been replaced
// by another at the same path. Otherwise the store would keep writing to the old directory, and the
// next start would not see those writes.
func (p *parts) guardWrites(c *genericapiserver.Config) {
	buildChain := c.BuildHandlerChainFunc
	c.BuildHandlerChainFunc = func(next http.Handler, c *genericapiserver.Config) http.Handler {
		return buildChain(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet && r.Method != http.MethodHead {
				if err := p.dataPath.Check(); err != nil {
					responsewriters.ErrorNegotiated(apierrors.NewInternalError(err), c.Serializer, schema.GroupVersion{Version: "v1"}, w, r)
					return
				}
			}
			next.ServeHTTP(w, r)
		}), c)
	}
}

// lostDataDir returns an error if the data directory or its files were deleted, which makes the
// store reject all writes.
func (s *Server) lostDataDir() error {
	if lostErr, ok := errors.AsType[*datadir.LostError](s.parts.store.Failure()); ok {
		return lostErr
	}
	return nil
}

// watchDataDir stops the server when its data directory is lost or replaced. It returns when the
// server stops.
func (s *Server) watchDataDir() {
	tick := time.NewTicker(dataDirPeriod)
	defer tick.Stop()

	// Wait one more period after noticing the loss. A test may remove its temporary directory just
	// before it stops the server, and failing immediately would make that test flaky.
	var lostErr error
	for {
		select {
		case <-s.halting.Done():
			return
		case <-tick.C:
		}

		if lostErr != nil {
			s.fail(lostErr)
			return
		}
		lostErr = cmp.Or(s.lostDataDir(), s.parts.dataPath.Check())
	}
}

// checkDataPath verifies that the DataDir option still refers to the directory that the store has
// locked. The store itself keeps working after a move, because it holds the directory open. During
// startup, however, the identity file, .gitignore and kubeconfig are written by path, so they would
// end up in the wrong place.
func (s *Server) checkDataPath() error {
	if s.dataDir == nil {
		return nil // the storage is in memory
	}
	if err := s.lostDataDir(); err != nil {
		return err
	}

	path := s.parts.options.DataDir
	if info, err := os.Stat(path); err != nil || !os.SameFile(info, s.dataDir) {
		return fmt.Errorf("the data directory %s was moved while the server was starting: restart the server", path)
	}
	return nil
}
