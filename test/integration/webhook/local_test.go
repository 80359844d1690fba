// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/webhook/local"
)

// local.Webhooks redirects only admission webhooks to a process outside the cluster. If that
// process also has a converter, it must warn that the API server may not call it, and say why.
func TestLocalWebhooksWarnAboutConversions(t *testing.T) {
	// This is the CRD as a project's make install applies it.
	withoutWebhook := widgetCRD("", nil)
	withoutWebhook.Spec.Conversion = &apiextensionsv1.CustomResourceConversion{
		Strategy: apiextensionsv1.NoneConverter,
	}
	restricted := rest.CopyConfig(config)
	restricted.Impersonate.UserName = "without-permissions"

	for name, test := range map[string]struct {
		crd        *apiextensionsv1.CustomResourceDefinition
		config     *rest.Config
		wantReason string
	}{
		"no webhook": {crd: withoutWebhook, config: config, wantReason: "has no conversion webhook"},
		"another webhook": {
			crd:        widgetCRD(at("/convert"), certificate.CABundle),
			config:     config,
			wantReason: "another process",
		},
		"no permission": {
			crd:        withoutWebhook,
			config:     restricted,
			wantReason: `cannot get resource \"customresourcedefinitions\"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			installWidgets(t, test.crd)
			t.Cleanup(func() { installWidgets(t, widgetCRD(at("/convert"), certificate.CABundle)) })

			warning := conversionWarning(t, test.config)

			expect.Contains(t, "the warning", warning, test.wantReason)
			expect.Contains(t, "the warning", warning, "Widget.example.com")
			expect.Contains(t, "the warning", warning, "make run")
		})
	}
}

// installWidgets replaces the CRD that all tests share.
func installWidgets(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	options := envtest.CRDInstallOptions{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd.DeepCopy()}}
	_, err := envtest.InstallCRDs(config, options)
	must(t, err)
}

// conversionWarning runs a manager with local.Webhooks and a converter until it warns about lost
// fields.
func conversionWarning(t *testing.T, cfg *rest.Config) string {
	t.Helper()
	warnings := make(chan string, 10)
	logger := funcr.New(func(_, line string) {
		if strings.Contains(line, "Fields can be lost") {
			warnings <- line
		}
	}, funcr.Options{})

	port := freePort(t)
	options := managerOptions(port)
	options.Logger = logger
	// The CRD must still be read from the server. A cached read would need the verbs list and
	// watch.
	options.Client.Cache = &client.CacheOptions{Unstructured: true}
	m, err := manager.New(cfg, options)
	must(t, err)
	must(t, builder.WebhookManagedBy(m, &WidgetV1{}).WithConverter(widgetConverter()).Complete())
	must(t, m.Add(&local.Webhooks{
		Client:  m.GetClient(),
		Server:  m.GetWebhookServer(),
		Address: fmt.Sprint("127.0.0.1:", port),
	}))

	stop := runInBackground(t, m)
	defer stop()

	select {
	case warning := <-warnings:
		return warning
	case <-time.After(timeout):
		return "(none)"
	}
}
