// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/envelope"
	"github.com/wherry-dev/wherry/internal/expect"
)

// answerLists makes the server answer each list with status 200 and body.
func (r *rig) answerLists(body string) {
	contentType := runtime.ContentTypeJSON
	if envelope.Is([]byte(body)) {
		contentType = runtime.ContentTypeProtobuf
	}
	r.server.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if req.Verb != servertest.List {
			return serve()
		}
		header := http.Header{"Content-Type": {contentType}}
		return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
	})
}

// If a gateway answers a list with something else, the cache keeps its objects, logs the error, and
// lists again.
func TestResponseThatIsNoListDoesNotEmptyTheCache(t *testing.T) {
	status, err := envelope.Seal(corev1.SchemeGroupVersion.WithKind("Status"), nil)
	if err != nil {
		t.Fatal(err)
	}

	runCases(t, map[string]string{
		"an empty object":      `{}`,
		"null":                 `null`,
		"a message":            `{"message":"please log in"}`,
		"a single object":      `{"kind":"ConfigMap","metadata":{"name":"one","resourceVersion":"9"}}`,
		"discovery":            `{"kind":"APIResourceList","resources":[]}`,
		"a list that is cut":   `{"kind":"ConfigMapList","items":[`,
		"a list and a page":    `{"items":[]}<html>`,
		"a list and a message": `{"items":[]}{"message":"please log in"}`,
		"a Status in protobuf": string(status),
	}, func(t *testing.T, body string) {
		r := prepare(t, cache.Options{}, configMap("a", "one"))
		r.server.RefuseInitialEvents()
		r.start()
		var events eventLog
		r.handle(r.informer(&corev1.ConfigMap{}), events.handler())
		expect.Equal(t, "first events", events.take(), []string{"initial one"})
		log := logged()

		r.answerLists(body)
		r.server.Expire("configmaps")
		synctest.Sleep(time.Minute)

		expect.Equal(t, "events while the gateway answers", events.take(), nil)
		expect.Contains(t, "the log", log(), "the response is not a list")

		r.server.Intercept(nil)
		r.server.Put(configMap("a", "two"))
		synctest.Sleep(2 * time.Minute)
		expect.Equal(t, "objects afterwards", sorted(r.list()), []string{"a/one", "a/two"})
	})
}

// Mock servers write an empty list in several ways, and each still counts as one.
func TestEmptyListsOfMockServers(t *testing.T) {
	runCases(t, map[string]string{
		"no items":       `{"kind":"ConfigMapList"}`,
		"null items":     `{"metadata":{},"items":null}`,
		"only a version": `{"metadata":{"resourceVersion":"1"}}`,
	}, func(t *testing.T, body string) {
		r := prepare(t, cache.Options{})
		r.server.RefuseInitialEvents()
		r.answerLists(body)
		r.start()

		expect.Equal(t, "objects", len(r.list()), 0)
	})
}

// listWithNestedObject returns a list whose item a/deep has the given depth, and which also has a/flat.
func listWithNestedObject(depth int) string {
	nested := strings.Repeat(`{"a":`, depth-1) + "1" + strings.Repeat("}", depth-1)
	const item = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"a","name":%q,"resourceVersion":"1"},"spec":%s}`
	return `{"metadata":{"resourceVersion":"1"},"items":[` + fmt.Sprintf(item, "deep", nested) + "," + fmt.Sprintf(item, "flat", "1") + "]}"
}

// An object that is as deep as a server accepts can be read, although its list is deeper than that.
func TestDeeplyNestedObjectDoesNotStopItsKind(t *testing.T) {
	const deepest = 10_000
	runCases(t, map[string]cache.Options{
		"by default": {},
		"packed":     {DefaultPacked: new(true)},
		"decoded":    {DefaultPacked: new(false)},
	}, func(t *testing.T, opts cache.Options) {
		r := prepare(t, opts)
		r.server.RefuseInitialEvents()
		r.answerLists(listWithNestedObject(deepest))
		r.start()
		obj, list := inForm(apiutil.Unstructured)

		r.must(r.cache.List(r.timeout(time.Minute), list))
		r.must(r.cache.Get(t.Context(), key("a", "deep"), obj))

		expect.Equal(t, "objects", sorted(keysOf(t, list)), []string{"a/deep", "a/flat"})
		text, err := obj.(*unstructured.Unstructured).MarshalJSON()
		r.must(err)
		expect.Equal(t, "levels below the object", bytes.Count(text, []byte(`{"a":`)), deepest-1)
	})
}

// An object that no decoder can read is named in the log, with the cause.
func TestTooDeeplyNestedObjectIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, cache.Options{})
		r.server.RefuseInitialEvents()
		r.answerLists(listWithNestedObject(10_001))
		r.start()
		log := logged()
		_, list := inForm(apiutil.Unstructured)

		if err := r.cache.List(r.timeout(time.Minute), list); err == nil {
			t.Error("List succeeded, want an error")
		}

		expect.Contains(t, "the log", log(), "(a/deep) is not a valid JSON object, or is nested more than 10,000 levels deep")
	})
}
