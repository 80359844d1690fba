// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"errors"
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
)

// With CBOR enabled in client-go, clients ask only for what they can decode.
func TestCBOREnabled(t *testing.T) {
	featuretesting.SetFeatureDuringTest(t, features.ClientsAllowCBOR, true)
	featuretesting.SetFeatureDuringTest(t, features.ClientsPreferCBOR, true)
	for _, content := range []rest.ContentConfig{{}, {ContentType: runtime.ContentTypeCBOR}, {AcceptContentTypes: runtime.ContentTypeCBOR}} {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(t)
			config := s.config()
			config.ContentConfig = content
			c, err := NewWithWatch(config, Options{Scheme: widgetScheme()})
			if err != nil {
				t.Fatal(err)
			}
			for _, form := range []string{"typed", "unstructured", "metadata"} {
				useWidget(t, c, form)
			}
			raw, err := apiutil.RESTClientForGVK(widgetKind, false, false, config, serializer.NewCodecFactory(c.Scheme()), &http.Client{Transport: s})
			if err != nil {
				t.Fatal(err)
			}
			if err := raw.Post().Namespace("a").Resource("widgets").Body(inForm(t, "typed", widgetKind)).Do(t.Context()).Into(&widget{}); err != nil {
				t.Errorf("%+v: %v", content, err)
			}
			for _, r := range s.Requests() {
				if strings.Contains(r.Header.Get("Accept")+r.Header.Get("Content-Type"), "cbor") {
					t.Errorf("%+v: %s has %v", content, r, r.Header)
				}
			}
		})
	}
}

// useWidget writes, reads and watches a widget in one form.
func useWidget(t *testing.T, c WithWatch, form string) {
	ctx, obj := t.Context(), inForm(t, form, widgetKind)
	events, err := c.Watch(ctx, listInForm(form, widgetKind))
	if err != nil {
		t.Fatal(err)
	}
	defer events.Stop()
	if err := errors.Join(
		c.Create(ctx, inForm(t, "typed", widgetKind)),
		c.Get(ctx, ObjectKeyFromObject(obj), obj),
		c.List(ctx, listInForm(form, widgetKind)),
		c.Patch(ctx, obj, RawPatch(types.MergePatchType, []byte(`{"spec":{"size":1}}`))),
		c.Delete(ctx, obj),
	); err != nil {
		t.Fatalf("%s: %v", form, err)
	}
	if event := <-events.ResultChan(); event.Type != watch.Added || apiutil.FormOf(event.Object).String() != form {
		t.Errorf("%s: got %v", form, event)
	}
}
