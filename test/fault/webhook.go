// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"net/http"
	"net/url"

	"github.com/wherry-dev/wherry/webhook"
)

// newWebhookServer returns the webhook server for a new process. A server can be started only once,
// so the scenario's server is copied if its type allows that.
func (x *exploration) newWebhookServer() webhook.Server {
	switch given := x.scenario.Options.WebhookServer.(type) {
	case nil:
		o := &x.env.WebhookInstallOptions
		return webhook.NewServer(webhook.Options{Host: o.LocalServingHost, Port: o.LocalServingPort, CertDir: o.LocalServingCertDir})
	case *webhook.DefaultServer:
		options := given.Options
		if options.WebhookMux != nil {
			// Each process registers its paths again, which a shared mux would reject.
			options.WebhookMux = http.NewServeMux()
			options.WebhookMux.Handle("/", given.Options.WebhookMux)
		}
		return webhook.NewServer(options)
	default:
		return given
	}
}

// forSetup returns the result of newWebhookServer as the Setup of a new process must see it.
func forSetup(server webhook.Server) webhook.Server {
	// A builder cannot see the paths of a server without a mux, so there is nothing to hide.
	if _, isNew := server.(*webhook.DefaultServer); isNew || server.WebhookMux() == nil {
		return server
	}
	return &sharedServer{Server: server, own: http.NewServeMux()}
}

// A sharedServer is one process's view of a webhook server that all processes use. It hides the
// paths of the earlier processes, because a builder would refuse to register them again.
type sharedServer struct {
	webhook.Server
	own *http.ServeMux // the paths that this process has registered
}

// WebhookMux implements webhook.Server.
func (s *sharedServer) WebhookMux() *http.ServeMux { return s.own }

// Register implements webhook.Server. A mux cannot replace a handler, so the first one stays.
func (s *sharedServer) Register(path string, hook http.Handler) {
	s.own.Handle(path, hook)

	if _, pattern := s.Server.WebhookMux().Handler(&http.Request{URL: &url.URL{Path: path}}); pattern != path {
		s.Server.Register(path, hook)
	}
}
