// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	hubspoke "github.com/wherry-dev/wherry/client/conversion"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/healthz"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/conversion"
	"github.com/wherry-dev/wherry/webhook/local"
)

// local.Webhooks points a cluster's admission webhooks at a developer's process, and
// local.Conversions does the same for CRDs. These tests check their warnings, with a fake client.

// unconvertible is an API type without conversion methods.
type unconvertible struct{ metav1.PartialObjectMetadata }

// hub and spoke are two versions of a kind that can be converted.
type (
	hub   struct{ unconvertible }
	spoke struct{ unconvertible }
)

func (*hub) Hub()                             {}
func (*spoke) ConvertTo(hubspoke.Hub) error   { return nil }
func (*spoke) ConvertFrom(hubspoke.Hub) error { return nil }

// spokeList inherits the conversion methods, but must not count as a converted kind.
type spokeList struct {
	spoke
	Items []spoke
}

// idleServer has a real server's handlers, and counts as started without opening a port.
type idleServer struct{ webhook.Server }

func (idleServer) StartedChecker() healthz.Checker { return func(*http.Request) error { return nil } }

// newConvertingServer returns a server that converts Widgets. Its scheme also has two versions of
// Gadget without a conversion, which must cause no warning.
func newConvertingServer() webhook.Server {
	v1 := schema.GroupVersion{Group: "example.com", Version: "v1"}
	v2 := schema.GroupVersion{Group: "example.com", Version: "v2"}
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(v1.WithKind("Widget"), &hub{})
	scheme.AddKnownTypeWithName(v2.WithKind("Widget"), &spoke{})
	scheme.AddKnownTypeWithName(v2.WithKind("WidgetList"), &spokeList{})
	scheme.AddKnownTypeWithName(v1.WithKind("Gadget"), &unconvertible{})
	scheme.AddKnownTypeWithName(v2.WithKind("Gadget"), &unconvertible{})

	server := webhook.NewServer(webhook.Options{})
	server.Register("/convert", conversion.NewWebhookHandler(scheme, nil))
	return idleServer{server}
}

// newWebhooks returns local.Webhooks with one validating webhook configuration.
func newWebhooks(c client.Client) *local.Webhooks { return hooks(c, validating(service(nil))) }

// widgetCluster returns a builder for a client that knows the resource of Widgets.
func widgetCluster() *fake.ClientBuilder {
	v1 := schema.GroupVersion{Group: "example.com", Version: "v1"}
	mapper := meta.NewDefaultRESTMapper([]schema.GroupVersion{v1})
	mapper.Add(v1.WithKind("Widget"), meta.RESTScopeNamespace)
	return fake.NewClientBuilder().WithRESTMapper(mapper)
}

// runForAMinute calls start, which must run until its context ends, and returns its log.
func runForAMinute(t *testing.T, start func(context.Context) error) string {
	t.Helper()
	var logged strings.Builder
	logger := funcr.New(func(_, line string) { logged.WriteString(line + "\n") }, funcr.Options{})
	ctx, cancel := context.WithTimeout(log.IntoContext(t.Context(), logger), time.Minute)
	defer cancel()

	expect.ErrorIs(t, "Start", start(ctx), nil)
	expect.ErrorIs(t, "context when Start returned", ctx.Err(), context.DeadlineExceeded)
	return logged.String()
}

func failingGet(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
	return errors.New("forbidden")
}

func hangingGet(ctx context.Context, _ client.WithWatch, _ client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	<-ctx.Done()
	return ctx.Err()
}

// If the process can convert a kind but its CRD does not call the process, the API server may drop
// fields. Webhooks warns about that once, also if it cannot read the CRD. It never changes the CRD.
func TestWarningAboutConversions(t *testing.T) {
	tests := map[string]struct {
		conversion string // the CRD's spec.conversion, as JSON
		intercept  interceptor.Funcs
		wantReason string // empty if there must be no warning
	}{
		"no conversion": {wantReason: "has no conversion webhook"},
		"strategy None": {conversion: none, wantReason: "has no conversion webhook"},
		"a Service":     {conversion: viaService, wantReason: "another process"},
		"another URL":   {conversion: viaURL, wantReason: "another process"},
		"this process":  {conversion: ourConversion("/convert", `"v1"`)},
		"get is denied": {
			intercept:  interceptor.Funcs{Get: failingGet},
			wantReason: "for conversion: forbidden",
		},
		"get never ends": {
			intercept:  interceptor.Funcs{Get: hangingGet},
			wantReason: "for conversion: context deadline exceeded",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				widgetCRD := definition(t, tc.conversion)
				cluster := widgetCluster().WithObjects(widgetCRD).Build()
				before, _ := conversionOf(t, cluster)
				webhooks := newWebhooks(interceptor.NewClient(cluster, tc.intercept))
				webhooks.Server = newConvertingServer()

				logged := runForAMinute(t, webhooks.Start)

				after, _ := conversionOf(t, cluster)
				expect.Equal(t, "conversion of the CRD", after, before)
				warnings := strings.Count(logged, "Fields can be lost")
				if tc.wantReason == "" {
					expect.Equal(t, "warnings in "+logged, warnings, 0)
					return
				}
				expect.Equal(t, "warnings in "+logged, warnings, 1)
				expect.Contains(t, "reason", logged, tc.wantReason)
				expect.Contains(t, "kind", logged, `"kind"="Widget.example.com"`)
				expect.Contains(t, "advice", logged, "make run")
			})
		})
	}
}

func TestNoCRDIsReadWithoutAConversionWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := widgetCluster().WithInterceptorFuncs(interceptor.Funcs{
			Get: func(_ context.Context, _ client.WithWatch, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
				t.Errorf("got a read of %s, want none", key)
				return nil
			},
		}).Build()
		webhooks := newWebhooks(cluster)
		webhooks.Server = idleServer{webhook.NewServer(webhook.Options{})} // has no handlers

		logged := runForAMinute(t, webhooks.Start)

		expect.Equal(t, "warnings in "+logged, strings.Count(logged, "can be lost"), 0)
	})
}

// An API server in a container cannot reach the host's loopback address, so the log points that
// out.
func TestLogNamesTheLimitOfALoopbackAddress(t *testing.T) {
	const hint = "unless it runs in a container (as with kind)"
	tests := []struct {
		address  string // only stored by the fake client, never dialed
		wantHint bool
	}{
		{address: "127.0.0.1:9443", wantHint: true},
		{address: "[::1]:9443", wantHint: true},
		{address: "localhost:9443", wantHint: true},
		{address: "dev.invalid:9443", wantHint: false},
	}
	for _, tc := range tests {
		synctest.Test(t, func(t *testing.T) {
			widgetCRD := definition(t, none)
			cluster := fake.NewClientBuilder().WithObjects(widgetCRD).Build()

			webhooks := newWebhooks(cluster)
			webhooks.Address = tc.address
			logged := runForAMinute(t, webhooks.Start)
			expect.Equal(t, tc.address+": hint from Webhooks", strings.Contains(logged, hint), tc.wantHint)

			localConversions := conversions(cluster)
			localConversions.Address = tc.address
			logged = runForAMinute(t, localConversions.Start)
			expect.Equal(t, tc.address+": hint from Conversions", strings.Contains(logged, hint), tc.wantHint)
		})
	}
}
