// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check how requests are encoded and responses are decoded. A form is one of the Go
// representations of an object: typed, unstructured or metadata. inForm returns the object "a/p" in
// such a form. object, protobuf and rawReply build responses in JSON, in protobuf and from text.

const statusMessage = "message of the server"

func newStatus(result string) *metav1.Status {
	return &metav1.Status{
		TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"},
		Status:   result,
		Message:  statusMessage,
	}
}

// A 200 response that holds a Status, or no object at all, must not overwrite the caller's object.
func TestResponseWithoutAnObjectLeavesTheCallersAlone(t *testing.T) {
	const noErr = "<nil>" // how a nil error prints
	succeeded, failed := newStatus(metav1.StatusSuccess), newStatus(metav1.StatusFailure)
	tests := map[string]struct {
		response *reply
		wantErr  string
	}{
		"Status without a result": {response: object(200, newStatus("")), wantErr: noErr},
		"Success in JSON":         {response: object(200, succeeded), wantErr: noErr},
		"Success in protobuf":     {response: protobuf(200, succeeded), wantErr: noErr},
		"Failure in JSON":         {response: object(200, failed), wantErr: statusMessage},
		"Failure in protobuf":     {response: protobuf(200, failed), wantErr: statusMessage},
		"empty body":              {response: rawReply(""), wantErr: "holds no object"},
		"JSON null":               {response: rawReply("null"), wantErr: "holds no object"},
		"login page of a proxy":   {response: rawReply("<login>"), wantErr: "holds no object"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			server.respond("PATCH "+podPath, tc.response)
			server.respond("PATCH "+podPath+"/resize", tc.response)
			c := server.client(Options{})

			for _, form := range everyForm {
				obj := inForm(t, form, kindOfPod)

				patchErr := c.Patch(t.Context(), obj, Merge)
				resizeErr := c.SubResource("resize").Patch(t.Context(), obj, Merge)

				expect.Contains(t, form+": Patch", fmt.Sprint(patchErr), tc.wantErr)
				expect.Contains(t, form+": subresource Patch", fmt.Sprint(resizeErr), tc.wantErr)
				expect.Equal(t, form+": object", obj, inForm(t, form, kindOfPod))
			}
		})
	}
}

// The decoder, DisableFor and the namespaced client must treat such a kind as an ordinary object.
func TestCustomKindsMayBeNamedLikeAStatusOrAList(t *testing.T) {
	const bodyFormat = `{"kind":%q,"apiVersion":"example.com/v1","metadata":{"resourceVersion":"8"}}`
	for _, kindName := range []string{"Status", "AllowList"} {
		kind := widgetKind.GroupVersion().WithKind(kindName)
		server := newServer(t)
		server.Install(servertest.Resource{Name: "things", Kind: kind})
		response := rawReply(fmt.Sprintf(bodyFormat, kindName))
		server.respond("GET /apis/example.com/v1/namespaces/a/things/p", response)
		obj := inForm(t, "metadata", kind)
		bypassedCache := &CacheOptions{Reader: &failingCache{}, DisableFor: []Object{obj}}
		c := NewNamespacedClient(server.client(Options{Cache: bypassedCache}), "a")

		err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj)

		expect.ErrorIs(t, kindName+": Get", err, nil)
		expect.Equal(t, kindName+": resourceVersion", obj.GetResourceVersion(), "8")
	}
}

// The request always names the kind, but the TypeMeta of a typed object is neither set nor cleared.
func TestTypeMetaStaysAsTheCallerSetIt(t *testing.T) {
	podWithKind := pod("p")
	responses := map[string]*reply{"JSON": object(200, podWithKind), "protobuf": protobuf(200, podWithKind)}
	for _, typeMeta := range []metav1.TypeMeta{{}, podWithKind.TypeMeta} {
		for encoding, response := range responses {
			server := newServer(t)
			server.respond("PUT "+podPath, response)
			c, err := New(server.Config(), Options{}) // sends JSON
			noError(t, err)
			obj := pod("p")
			obj.TypeMeta = typeMeta

			noError(t, c.Update(t.Context(), obj))

			wantJSON(t, "request", server.lastRequest().body, string(marshal(t, podWithKind)))
			expect.Equal(t, "TypeMeta after a response in "+encoding, obj.TypeMeta, typeMeta)
		}
	}
}

// A reused list keeps nothing from the previous response. Its items get the kind, which the server
// omits.
func TestListReplacesItsContentAndGivesItemsTheirKind(t *testing.T) {
	const (
		previous = `{"apiVersion":"v1","kind":"PodList","old":1,"metadata":{"continue":"a"}}`
		content  = `"metadata":{},"items":[{"metadata":{"name":"p"}},{"metadata":{"name":"q"}}]`
		want     = `{"apiVersion":"v1","kind":"PodList","metadata":{},"items":[
			{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"}},
			{"apiVersion":"v1","kind":"Pod","metadata":{"name":"q"}}]}`
	)
	responseByForm := map[string]string{
		"unstructured": `{"apiVersion":"v1","kind":"PodList",` + content + `}`,
		"metadata":     `{"apiVersion":"meta.k8s.io/v1","kind":"PartialObjectMetadataList",` + content + `}`,
	}
	for form, response := range responseByForm {
		server := newServer(t)
		server.respondInOrder("GET /api/v1/pods", rawReply(previous), rawReply(response))
		c := server.client(Options{})
		list := listInForm(form, kindOfPod)

		noError(t, c.List(t.Context(), list))
		noError(t, c.List(t.Context(), list))

		wantJSON(t, form+" list", marshal(t, list), want)
	}
}

// Protobuf is used only if the config allows it, the kind is built in, and the Go type supports it.
func TestProtobufNeedsTheConfigTheKindAndTheType(t *testing.T) {
	type withoutProtobuf struct{ Object } // hides the Marshal method of a Pod
	tests := map[string]struct {
		configured string
		kind       schema.GroupVersionKind
		obj        Object
		want       string
	}{
		"all three allow it": {configured: protobufType, kind: kindOfPod, obj: pod("p"), want: protobufType},
		"config is JSON":     {configured: jsonType, kind: kindOfPod, obj: pod("p"), want: jsonType},
		"custom kind":        {kind: widgetKind, obj: pod("p"), want: jsonType},
		"custom Go type":     {kind: kindOfPod, obj: &withoutProtobuf{pod("p")}, want: jsonType},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			server.respond("PUT "+podPath, textReply(http.StatusNotFound)) // only the headers matter
			scheme := runtime.NewScheme()
			scheme.AddKnownTypeWithName(tc.kind, tc.obj)
			config := server.config()
			config.ContentType = tc.configured
			c, err := New(config, Options{Scheme: scheme})
			noError(t, err)

			noError(t, IgnoreNotFound(c.Update(t.Context(), tc.obj)))
			header := server.lastRequest().header
			expect.Equal(t, "Content-Type of Update", header.Get("Content-Type"), tc.want)
			expect.Equal(t, "Accept of Update", firstAcceptedType(header), tc.want)

			// The body of a Delete holds its options, which are always JSON.
			noError(t, IgnoreNotFound(c.Delete(t.Context(), tc.obj)))
			header = server.lastRequest().header
			expect.Equal(t, "Content-Type of Delete", header.Get("Content-Type"), jsonType)
			expect.Equal(t, "Accept of Delete", firstAcceptedType(header), tc.want)
		})
	}
}

func firstAcceptedType(header http.Header) string {
	return strings.Split(header.Get("Accept"), ",")[0]
}

func TestProtobufForAnUnstructuredObjectIsAnError(t *testing.T) {
	server := newServer(t)
	server.respond("GET "+podPath, protobuf(200, pod("p")))

	err := server.client(Options{}).Get(t.Context(), keyOfPod, inForm(t, "unstructured", kindOfPod))

	expect.Contains(t, "error of Get", fmt.Sprint(err), "protobuf")
}
