// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "k8s.io/client-go/rest"

// Client lists the methods that the fake client and clients from client.New offer beyond
// client.Client. Because programs wrap clients, obtain it with embedded.Find rather than a type
// assertion.
type Client interface {
	APIServer() APIServer
}

// APIServer describes where a client sends its requests.
type APIServer struct {
	// Config is nil for a fake client. Callers must not modify it.
	Config *rest.Config
}
