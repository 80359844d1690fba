// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/features"
	featuretesting "k8s.io/client-go/features/testing"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The client cannot decode CBOR. It must not use it, even if client-go's feature gates and the
// rest.Config ask for it. The test uses Widget, a custom kind, because those have no protobuf.
func TestCBORIsNeverRequested(t *testing.T) {
	featuretesting.SetFeatureDuringTest(t, features.ClientsAllowCBOR, true)
	featuretesting.SetFeatureDuringTest(t, features.ClientsPreferCBOR, true)
	tests := map[string]rest.ContentConfig{
		"default config":      {},
		"config sends CBOR":   {ContentType: runtime.ContentTypeCBOR},
		"config accepts CBOR": {AcceptContentTypes: runtime.ContentTypeCBOR},
	}
	for name, content := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t)
				config := server.config()
				config.ContentConfig = content
				c, err := NewWithWatch(config, Options{Scheme: widgetScheme()})
				noError(t, err)

				for _, form := range []string{"typed", "unstructured", "metadata"} {
					writeReadAndWatchWidget(t, c, form)
				}
				createWidgetWithRESTClient(t, config, server.HTTPClient())

				for _, req := range server.Requests() {
					for _, header := range []string{"Accept", "Content-Type"} {
						if got := req.Header.Get(header); strings.Contains(got, "cbor") {
							t.Errorf("%s: %s = %q, want no CBOR", req, header, got)
						}
					}
				}
			})
		})
	}
}

// writeReadAndWatchWidget takes a Widget from creation to deletion, using objects of the given
// form. Every request must succeed.
func writeReadAndWatchWidget(t *testing.T, c WithWatch, form string) {
	ctx := t.Context()
	obj := inForm(t, form, widgetKind)
	watcher, err := c.Watch(ctx, listInForm(form, widgetKind))
	noError(t, err)
	defer watcher.Stop()

	noError(t, c.Create(ctx, inForm(t, "typed", widgetKind))) // metadata alone cannot be created
	noError(t, c.Get(ctx, ObjectKeyFromObject(obj), obj))
	noError(t, c.List(ctx, listInForm(form, widgetKind)))
	noError(t, c.Patch(ctx, obj, RawPatch(types.MergePatchType, []byte(`{"spec":{"size":1}}`))))
	noError(t, c.Delete(ctx, obj))

	event := <-watcher.ResultChan()
	expect.Equal(t, form+": type of the first event", event.Type, watch.Added)
	expect.Equal(t, "form of the event's object", apiutil.FormOf(event.Object).String(), form)
}

// createWidgetWithRESTClient covers the low-level client of package apiutil.
func createWidgetWithRESTClient(t *testing.T, config *rest.Config, httpClient *http.Client) {
	const noProtobuf, isUnstructured = false, false
	codecs := serializer.NewCodecFactory(widgetScheme())
	c, err := apiutil.RESTClientForGVK(widgetKind, noProtobuf, isUnstructured, config, codecs, httpClient)
	noError(t, err)

	post := c.Post().Namespace("a").Resource("widgets").Body(inForm(t, "typed", widgetKind))
	noError(t, post.Do(t.Context()).Into(&widget{}))
}
