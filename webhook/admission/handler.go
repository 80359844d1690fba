// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import "context"

// Handler handles admission requests. Several goroutines can call it at the
// same time.
//
// To serve a handler, put it into a [Webhook], and pass that with a path to Register of the
// manager's GetWebhookServer(). Then write a kubebuilder:webhook marker with the same path. Copy
// verbs and namespaceSelector from a marker that the command wherry add webhook has written, so
// that the handler is not called for the operator's own namespace.
type Handler interface {
	// Handle handles one request. ctx ends if the API server closes the
	// connection.
	Handle(ctx context.Context, req Request) Response
}

// HandlerFunc is a function that implements Handler.
type HandlerFunc func(context.Context, Request) Response

// Handle calls f.
func (f HandlerFunc) Handle(ctx context.Context, req Request) Response { return f(ctx, req) }
