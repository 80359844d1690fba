// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/test/envtest"
)

func TestCRDsMayTakeAsLongAsTheServer(t *testing.T) {
	t.Parallel()
	cfg := rest.CopyConfig(start(t, &envtest.Environment{}))
	firstCheck := sync.OnceValue(time.Now)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			if strings.HasSuffix(r.URL.Path, "/widgets.example.com") && time.Since(firstCheck()) < 11*time.Second {
				return nil, errors.New("the server is busy")
			}
			return next.RoundTrip(r)
		})
	})
	start(t, &envtest.Environment{
		UseExistingCluster: new(true), Config: cfg, ControlPlaneStartTimeout: 2 * time.Minute,
		CRDDirectoryPaths: []string{folder(t, map[string]string{"w.yaml": widgetCRD})},
	})
}
