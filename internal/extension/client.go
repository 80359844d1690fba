// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "k8s.io/client-go/rest"

// Client holds the methods that the result of client.New and the fake client have in addition to
// those of client.Client. Use embedded.Find instead of a type assertion to obtain it, because
// programs wrap clients.
type Client interface {
	APIServer() APIServer
}

// APIServer says where a client sends its requests.
type APIServer struct {
	// Config is nil for a fake client. It must not be changed.
	Config *rest.Config
}
