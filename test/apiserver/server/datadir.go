// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/wherry-dev/wherry/test/apiserver/internal/datadir"
)

// dataDirPeriod is the time between two checks whether the data directory still exists.
const dataDirPeriod = time.Second

// lostDataDir returns an error if the data directory was deleted or replaced. The store then
// rejects all writes.
func (s *Server) lostDataDir() error {
	if lost, ok := errors.AsType[*datadir.LostError](s.parts.store.Failure()); ok {
		return lost
	}
	return nil
}

// watchDataDir stops the server when its data directory is lost. It returns when the server stops.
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
		lost = s.lostDataDir()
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
