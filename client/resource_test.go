// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client/servertest"
)

// After a stray 404, as from a proxy or a server that is starting, the resource's own answer counts and not that of discovery.
func TestStray404(t *testing.T) {
	for _, discoveryHangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, obj := servertest.New(), pod("p")
			s.Put(obj)
			c, err := New(s.Config(), Options{})
			if err != nil {
				t.Fatal(err)
			}
			stray := servertest.Failure(http.StatusNotFound, "NotFound", "no such path")
			s.Refuse("pods", stray)
			if err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj); !apierrors.IsNotFound(err) {
				t.Fatal(err)
			}
			s.Refuse("pods", nil)
			s.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
				switch {
				case r.Resource != "":
					return serve()
				case discoveryHangs:
					<-r.HTTP.Context().Done()
					return nil, r.HTTP.Context().Err()
				}
				return nil, stray
			})
			began := time.Now()
			if err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj); err != nil || time.Since(began) > time.Second {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		})
	}
}
