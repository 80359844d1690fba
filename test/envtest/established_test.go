// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/test/envtest"
)

// The server accepts a CRD with a placeholder for its CA bundle, but never establishes it. The
// error must have the server's reason, and a valid CRD must still be installed.
func TestReasonWhyACRDIsNotEstablished(t *testing.T) {
	t.Parallel()
	const withPlaceholder = `  scope: Namespaced
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig: {caBundle: Cg==, service: {namespace: system, name: webhook-service}}`
	invalidCRD := strings.Replace(widgetCRD, "  scope: Namespaced", withPlaceholder, 1)
	invalid := envtest.CRDInstallOptions{Paths: []string{folder(t, map[string]string{"w.yaml": invalidCRD})}, MaxTime: time.Nanosecond}
	validCRD := strings.ReplaceAll(widgetCRD, "example.com", "example.org")
	valid := envtest.CRDInstallOptions{Paths: []string{folder(t, map[string]string{"w.yaml": validCRD})}, MaxTime: timeout}
	cfg := start(t, &envtest.Environment{})

	crds, err := envtest.InstallCRDs(cfg, invalid)
	says(t, err, "it is not established")

	// InstallCRDs has checked only once, which may have been before the server looked at the bundle.
	eventually(t, "the server's reason", func() error {
		err := envtest.WaitForCRDs(cfg, crds, invalid)
		if err == nil {
			return errors.New("the CRD is served")
		}
		if !strings.Contains(err.Error(), "it is not established: The conversion webhook CABundle is invalid") {
			return err
		}
		return nil
	})

	if _, err := envtest.InstallCRDs(cfg, valid); err != nil {
		t.Errorf("install a valid CRD: got %v, want no error", err)
	}
}
