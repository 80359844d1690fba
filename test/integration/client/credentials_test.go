// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The HTTP client of a cluster would send the operator's credentials instead of the tenant's token.
func TestTenantsTokenWithTheOperatorsHTTPClient(t *testing.T) {
	operator, err := cluster.New(config)
	must(t, err)
	tenant := rest.AnonymousClientConfig(operator.GetConfig())
	tenant.BearerToken = "of-the-tenant"

	_, err = client.New(tenant, client.Options{HTTPClient: operator.GetHTTPClient()})
	expect.Contains(t, "error of client.New", fmt.Sprint(err), "different credentials")
	_, err = cluster.New(tenant, func(o *cluster.Options) { o.HTTPClient = operator.GetHTTPClient() })
	expect.Contains(t, "error of cluster.New", fmt.Sprint(err), "different credentials")

	// Without the HTTP client, the server gets the token, which it does not know.
	c, err := client.New(tenant, client.Options{Mapper: operator.GetRESTMapper()})
	must(t, err)
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(configMaps)
	expect.Equal(t, "the List is unauthorized", apierrors.IsUnauthorized(c.List(t.Context(), &list)), true)
}
