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

// On a slow machine, raising ControlPlaneStartTimeout must also extend the wait for CRDs.
func TestCRDsMayTakeAsLongAsTheServer(t *testing.T) {
	t.Parallel()
	const busyFor = 11 * time.Second // just over the default of CRDInstallOptions.MaxTime
	cfg := rest.CopyConfig(start(t, &envtest.Environment{}))
	// Requests for the CRD fail for a while, counted from the first one.
	firstCheck := sync.OnceValue(time.Now)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			isForCRD := strings.HasSuffix(r.URL.Path, "/widgets.example.com")
			if isForCRD && time.Since(firstCheck()) < busyFor {
				return nil, errors.New("the server is busy")
			}
			return next.RoundTrip(r)
		})
	})
	crdDir := folder(t, map[string]string{"w.yaml": widgetCRD})

	// A second Environment installs the CRD over that connection. start fails the test on a timeout.
	start(t, &envtest.Environment{
		UseExistingCluster:       new(true),
		Config:                   cfg,
		ControlPlaneStartTimeout: 2 * time.Minute,
		CRDDirectoryPaths:        []string{crdDir},
	})
}
