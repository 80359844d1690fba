// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil_test

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Each discovery request has a context with a timeout. Unless the mapper cancels it, its timer and
// the transport's resources stay allocated until the timeout expires.
func TestDiscoveryEndsTheContextOfEachRequest(t *testing.T) {
	server := servertest.New()
	mapper, err := apiutil.NewDynamicRESTMapper(server.Config(), server.HTTPClient())
	if err != nil {
		t.Fatal(err)
	}

	if _, err := mapper.RESTMapping(schema.GroupKind{Kind: "Pod"}); err != nil {
		t.Fatal(err)
	}

	if len(server.Requests()) == 0 {
		t.Fatal("the lookup sent no request, want at least one")
	}
	for _, req := range server.Requests() {
		expect.ErrorIs(t, "context of "+req.String(), req.HTTP.Context().Err(), context.Canceled)
	}
}
