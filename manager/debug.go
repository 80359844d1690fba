// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"net"
	"os"
	"strings"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
	"github.com/wherry-dev/wherry/internal/testcontract"
)

// listenForDebugPage opens address. If that asks for any port, it first tries the one that make run
// prefers.
func (o *Options) listenForDebugPage(address string) (net.Listener, error) {
	host, isAnyPort := strings.CutSuffix(address, ":0")
	if port := os.Getenv(testcontract.DebugPortVariable); isAnyPort && port != "" {
		if listener, err := o.listen(host + ":" + port); err == nil {
			return listener, nil
		}
	}
	return o.listen(address)
}

// describe returns what the debug page shows besides controllers.
func (m *controllerManager) describe() (p debugpage.Process) {
	if c, ok := embedded.Find[extension.Describer[cache.KindContents]](m.GetCache()); ok {
		p.Cache = c.Contents()
	}
	if e := m.lifecycle.election; e != nil {
		identity, self := e.elector.Leader()
		p.Leader = &debugpage.Leader{Identity: identity, Self: self}
		if self && e.termIsOver() {
			// While requests for the lease fail, the last holder that was seen is this process.
			p.Leader = &debugpage.Leader{}
		}
		if err := e.elector.LastError(); err != nil {
			p.Leader.Error = err.Error()
		}
	}
	return p
}

// termIsOver reports whether this process was the leader, and no longer is.
func (e *election) termIsOver() bool {
	term := e.term.Load()
	if term == nil {
		return false
	}

	select {
	case <-term.Over():
		return true
	default:
		return false
	}
}
