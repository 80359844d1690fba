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
)

type plain struct{ metav1.PartialObjectMetadata }

type hub struct{ plain }

func (*hub) Hub() {}

type spoke struct{ plain }

func (*spoke) ConvertTo(hubspoke.Hub) error   { return nil }
func (*spoke) ConvertFrom(hubspoke.Hub) error { return nil }

type spokeList struct {
	spoke
	Items []spoke
}

// idleServer has a real server's handlers, and counts as started without a port.
type idleServer struct{ webhook.Server }

func (idleServer) StartedChecker() healthz.Checker { return func(*http.Request) error { return nil } }

// convertingServer converts Widgets. Its scheme also has Gadgets in two versions, without a conversion.
func convertingServer() webhook.Server {
	v1 := schema.GroupVersion{Group: "example.com", Version: "v1"}
	v2 := schema.GroupVersion{Group: "example.com", Version: "v2"}
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(v1.WithKind("Widget"), &hub{})
	scheme.AddKnownTypeWithName(v2.WithKind("Widget"), &spoke{})
	scheme.AddKnownTypeWithName(v2.WithKind("WidgetList"), &spokeList{})
	scheme.AddKnownTypeWithName(v1.WithKind("Gadget"), &plain{})
	scheme.AddKnownTypeWithName(v2.WithKind("Gadget"), &plain{})

	s := webhook.NewServer(webhook.Options{})
	s.Register("/convert", conversion.NewWebhookHandler(scheme, nil))
	return idleServer{s}
}

// widgetCluster returns a builder for a client that knows the resource of Widgets.
func widgetCluster() *fake.ClientBuilder {
	v1 := schema.GroupVersion{Group: "example.com", Version: "v1"}
	mapper := meta.NewDefaultRESTMapper([]schema.GroupVersion{v1})
	mapper.Add(v1.WithKind("Widget"), meta.RESTScopeNamespace)
	return fake.NewClientBuilder().WithRESTMapper(mapper)
}

// logOf runs start for a minute, and returns what it has logged. start must keep running.
func logOf(t *testing.T, start func(context.Context) error) string {
	t.Helper()
	var logged strings.Builder
	logger := funcr.New(func(_, line string) { logged.WriteString(line + "\n") }, funcr.Options{})
	ctx, cancel := context.WithTimeout(log.IntoContext(t.Context(), logger), time.Minute)
	defer cancel()

	if err := start(ctx); err != nil || ctx.Err() == nil {
		t.Errorf("Start returned %v with the context error %v, want nil after the context has ended", err, ctx.Err())
	}
	return logged.String()
}

func TestWarningAboutConversions(t *testing.T) {
	const warning = "Fields can be lost"
	forbidden := func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
		return errors.New("forbidden")
	}
	hanging := func(ctx context.Context, _ client.WithWatch, _ client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
		<-ctx.Done()
		return ctx.Err()
	}

	for name, c := range map[string]struct {
		conversion string
		funcs      interceptor.Funcs
		want       string // empty if there must be no warning
	}{
		"no conversion":  {want: "has no conversion webhook"},
		"strategy None":  {conversion: none, want: "has no conversion webhook"},
		"a Service":      {conversion: viaService, want: "another process"},
		"another URL":    {conversion: viaURL, want: "another process"},
		"this process":   {conversion: ourConversion("/convert", `"v1"`)},
		"get is denied":  {funcs: interceptor.Funcs{Get: forbidden}, want: "for conversion: forbidden"},
		"get never ends": {funcs: interceptor.Funcs{Get: hanging}, want: "for conversion: context deadline exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := widgetCluster().WithObjects(definition(t, c.conversion)).Build()
				before, _ := conversionOf(t, cluster)
				w := hooks(interceptor.NewClient(cluster, c.funcs), validating(service(nil)))
				w.Server = convertingServer()

				logged := logOf(t, w.Start)

				after, _ := conversionOf(t, cluster)
				expect.Equal(t, "conversion of the CRD", after, before)
				if c.want == "" {
					expect.Equal(t, "warnings in "+logged, strings.Count(logged, warning), 0)
					return
				}
				expect.Equal(t, "warnings in "+logged, strings.Count(logged, warning), 1)
				for _, part := range []string{c.want, `"kind"="Widget.example.com"`, "make run"} {
					expect.Contains(t, "log", logged, part)
				}
			})
		})
	}
}

func TestNoCRDIsReadWithoutAConversionWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hooks(widgetCluster().WithInterceptorFuncs(interceptor.Funcs{
			Get: func(_ context.Context, _ client.WithWatch, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
				t.Errorf("got a read of %s, want none", key)
				return nil
			},
		}).Build(), validating(service(nil)))
		w.Server = idleServer{webhook.NewServer(webhook.Options{})}

		expect.Equal(t, "warned", strings.Contains(logOf(t, w.Start), "can be lost"), false)
	})
}

func TestLogNamesTheLimitOfALoopbackAddress(t *testing.T) {
	const limit = "unless it runs in a container (as with kind)"

	// The fake client only stores these addresses.
	for address, want := range map[string]bool{"127.0.0.1:9443": true, "[::1]:9443": true, "localhost:9443": true, "dev.invalid:9443": false} {
		synctest.Test(t, func(t *testing.T) {
			cluster := fake.NewClientBuilder().WithObjects(definition(t, none)).Build()
			w, c := hooks(cluster, validating(service(nil))), conversions(cluster)
			w.Address, c.Address = address, address

			expect.Equal(t, address+": Webhooks names the limit", strings.Contains(logOf(t, w.Start), limit), want)
			expect.Equal(t, address+": Conversions names the limit", strings.Contains(logOf(t, c.Start), limit), want)
		})
	}
}
