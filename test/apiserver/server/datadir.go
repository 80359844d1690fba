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

// dataDirPeriod is the time between two checks whether the data directory still exists.
const dataDirPeriod = time.Second

// guardWrites rejects all writes once the path of the data directory leads to another directory.
// The store would follow its own, and the next start would lack those writes.
func (p *parts) guardWrites(c *genericapiserver.Config) {
	build := c.BuildHandlerChainFunc
	c.BuildHandlerChainFunc = func(next http.Handler, c *genericapiserver.Config) http.Handler {
		return build(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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

// lostDataDir returns an error if the data directory or its files were deleted. The store then
// rejects all writes.
func (s *Server) lostDataDir() error {
	if lost, ok := errors.AsType[*datadir.LostError](s.parts.store.Failure()); ok {
		return lost
	}
	return nil
}

// watchDataDir stops the server when its data directory is lost or replaced. It returns when the
// server stops.
func (s *Server) watchDataDir() {
	tick := time.NewTicker(dataDirPeriod)
	defer tick.Stop()

	// The server fails one period after it has noticed the loss. A test may remove its temporary
	// directory just before it stops the server, and that must not be an error now and then.
	var lost error
	for {
		select {
		case <-s.halting.Done():
			return
		case <-tick.C:
		}
		if lost != nil {
			s.fail(lost)
			return
		}
		lost = cmp.Or(s.lostDataDir(), s.parts.dataPath.Check())
	}
}

// checkDataPath returns an error unless the path of the data directory still leads to the directory
// that the store has locked. The store does not need that, but the files that are written by their
// paths during a start do: the identity, .gitignore and the kubeconfig.
func (s *Server) checkDataPath() error {
	if s.dataDir == nil {
		return nil
	}
	if err := s.lostDataDir(); err != nil {
		return err
	}

	path := s.parts.options.DataDir
	if now, err := os.Stat(path); err != nil || !os.SameFile(now, s.dataDir) {
		return fmt.Errorf("the data folder %s was moved while the server was starting: start the server again", path)
	}
	return nil
}
