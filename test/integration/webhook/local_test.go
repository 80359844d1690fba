// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/local"
)

func TestLocalWebhooksWarnAboutConversions(t *testing.T) {
	// This is the CRD as a project's make install applies it.
	withoutWebhook := widgetCRD("", nil)
	withoutWebhook.Spec.Conversion = &apiextensionsv1.CustomResourceConversion{Strategy: apiextensionsv1.NoneConverter}
	restricted := rest.CopyConfig(config)
	restricted.Impersonate.UserName = "without-permissions"

	for name, c := range map[string]struct {
		crd    *apiextensionsv1.CustomResourceDefinition
		config *rest.Config
		want   string
	}{
		"no webhook":      {withoutWebhook, config, "has no conversion webhook"},
		"another webhook": {widgetCRD(at("/convert"), certificate.CABundle), config, "another process"},
		"no permission":   {withoutWebhook, restricted, `cannot get resource \"customresourcedefinitions\"`},
	} {
		t.Run(name, func(t *testing.T) {
			installWidgets(t, c.crd)
			t.Cleanup(func() { installWidgets(t, widgetCRD(at("/convert"), certificate.CABundle)) })

			warning := conversionWarning(t, c.config)

			for _, part := range []string{c.want, "Widget.example.com", "make run"} {
				if !strings.Contains(warning, part) {
					t.Errorf("got the warning %s, want one with %s", warning, part)
				}
			}
		})
	}
}

func installWidgets(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	options := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd.DeepCopy()}}
	if _, err := envtest.InstallCRDs(config, options); err != nil {
		t.Fatal(err)
	}
}

// conversionWarning runs a manager with local.Webhooks and a converter until it warns about lost fields.
func conversionWarning(t *testing.T, cfg *rest.Config) string {
	t.Helper()
	warnings := make(chan string, 10)
	logger := funcr.New(func(_, line string) {
		if strings.Contains(line, "Fields can be lost") {
			warnings <- line
		}
	}, funcr.Options{})

	port := freePort(t)
	m, err := manager.New(cfg, manager.Options{
		Scheme:  newScheme(),
		Logger:  logger,
		Metrics: metricsserver.Options{BindAddress: "0"},
		// A cached read of the CRD would need the verbs list and watch.
		Client:        client.Options{Cache: &client.CacheOptions{Unstructured: true}},
		WebhookServer: webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: port, TLSOpts: []func(*tls.Config){certificate.TLS}}),
	})
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(
		builder.WebhookManagedBy(m, &WidgetV1{}).WithConverter(widgetConverter()).Complete(),
		m.Add(&local.Webhooks{Client: m.GetClient(), Server: m.GetWebhookServer(), Address: fmt.Sprint("127.0.0.1:", port)}),
	)
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- m.Start(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the manager returned %v, want nil", err)
		}
	}()

	select {
	case warning := <-warnings:
		return warning
	case <-time.After(timeout):
		return "(none)"
	}
}
