// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"testing"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The program cannot choose the client's config, so an HTTP client with another identity is no mistake.
func TestClientMayHaveItsOwnCredentials(t *testing.T) {
	own, err := rest.HTTPClientFor(&rest.Config{BearerToken: "b"})
	expect.ErrorIs(t, "HTTPClientFor", err, nil)

	_, err = cluster.New(&rest.Config{Host: "https://127.0.0.1", BearerToken: "a"}, func(o *cluster.Options) { o.Client.HTTPClient = own })

	expect.ErrorIs(t, "New", err, nil)
}
