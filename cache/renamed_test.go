// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
)

// Admission can change the name of a new object. Reads must show it under the name that it got.
func TestCreatedObjectIsFoundAfterAdmissionRenamedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithoutEvents(t, cache.Options{})
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb == http.MethodPost {
				return servertest.Reply(http.StatusCreated, r.server.Put(configMap("a", "renamed"))), nil
			}
			return serve()
		})

		r.mustCreate(cm("a", "requested"))

		r.wantFound("a", "renamed")
		r.wantError("NotFound", apierrors.IsNotFound, r.tryGet("a", "requested"))
		r.wantAllConfirmed()
	})
}
