// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
)

// AllControllers in Options.Without leaves out every controller.
const AllControllers = "all"

// controllerNames returns the controllers that run beside the server.
func (o Options) controllerNames() []string {
	names := []string{controllers.Namespaces, controllers.GarbageCollector, controllers.ServiceAccounts}
	if o.Cluster {
		names = append(controllers.Names(), controllers.ServiceAccountTokens)
	}
	return slices.DeleteFunc(names, o.leavesOut)
}

// leavesOut reports whether a controller is not to run.
func (o Options) leavesOut(name string) bool {
	return slices.Contains(o.Without, name) || slices.Contains(o.Without, AllControllers)
}

// startControllers starts the controllers as the server's own user, unless the server stops or the context ends first. The caller
// must hold restoring.
func (s *Server) startControllers(ctx context.Context) error {
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	release := context.AfterFunc(s.halting, func() { cancel(errStopped) })
	defer release()
	return sheltered(func() (err error) {
		s.controllers, err = controllers.StartWithIdentity(limited, s.loopback, s.parts.identity, s.parts.options.controllerNames()...)
		return err
	})
}
