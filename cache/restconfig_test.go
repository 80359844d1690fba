// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/features"
	featuretesting "k8s.io/client-go/features/testing"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check how the rest.Config affects the cache's requests. They use a fake clock.

// startWithConfig starts a cache of an in-memory server. The returned rig has no clients.
func startWithConfig(t *testing.T, server *servertest.Server, config *rest.Config, opts cache.Options) *rig {
	opts.Mapper = server.Mapper()
	c, err := cache.New(config, opts)
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{T: t, server: server, cache: c}
	r.start()
	return r
}

func startWithTimeout(t *testing.T, server *servertest.Server, timeout time.Duration) *rig {
	config := server.Config()
	config.Timeout = timeout
	return startWithConfig(t, server, config, cache.Options{})
}

// Config.Timeout must not end an established watch, which would have to reconnect all the time.
func TestTimeoutSparesWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithTimeout(t, servertest.New(), 5*time.Second)
		events := r.recordEvents(&corev1.ConfigMap{})

		time.Sleep(4 * time.Minute) // from five minutes on, watches end by themselves
		r.server.Put(configMap("a", "one"))

		r.wantEvents(events, "add one")
		expect.Equal(t, "requests", fmt.Sprint(r.server.Requests()), "[WATCH configmaps]")
	})
}

// Config.Timeout does end a list or watch that gets no response, so that the informer can retry.
func TestTimeoutLimitsRequestsWithoutAnAnswer(t *testing.T) {
	verbs := map[string]string{"list hangs": servertest.List, "watch hangs": servertest.Watch}
	runCases(t, verbs, func(t *testing.T, hangingVerb string) {
		server := servertest.New()
		server.RefuseInitialEvents() // so that the informer sends a separate list and watch
		var attempts atomic.Int32
		server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if req.Verb != hangingVerb || isStreamingList(req) {
				return serve()
			}
			if attempts.Add(1) == 1 {
				<-req.HTTP.Context().Done()
				return nil, req.HTTP.Context().Err()
			}
			return serve()
		})
		r := startWithTimeout(t, server, 5*time.Second)
		events := r.recordEvents(&corev1.ConfigMap{}, cache.BlockUntilSynced(false))

		time.Sleep(20 * time.Second)
		server.Put(configMap("a", "one"))

		r.wantEvents(events, "add one")
		err := r.cache.Get(t.Context(), key("a", "absent"), &corev1.ConfigMap{})
		r.wantError("NotFound", apierrors.IsNotFound, err)
	})
}

// Options.HTTPClient replaces the config's transport. The cache sets a default User-Agent, without
// changing the caller's config.
func TestRequestsFollowTheConfigAndTheHTTPClient(t *testing.T) {
	type testCase struct{ userAgent, wantHeader string }
	tests := map[string]testCase{
		"default UserAgent": {userAgent: "", wantHeader: rest.DefaultKubernetesUserAgent()},
		"custom UserAgent":  {userAgent: "mine", wantHeader: "mine"},
	}
	runCases(t, tests, func(t *testing.T, tc testCase) {
		server, otherServer := servertest.New(), servertest.New()
		config := server.Config()
		config.UserAgent = tc.userAgent
		config.ContentType = runtime.ContentTypeCBOR
		config.AcceptContentTypes = runtime.ContentTypeCBOR

		for _, httpClient := range []*http.Client{nil, otherServer.HTTPClient()} {
			r := startWithConfig(t, server, config, cache.Options{HTTPClient: httpClient})
			r.informer(&corev1.ConfigMap{})
		}

		expect.Equal(t, "requests through the config", len(server.Requests()), 1)
		expect.Equal(t, "requests through the HTTP client", len(otherServer.Requests()), 1)
		header := server.Requests()[0].Header
		expect.Equal(t, "User-Agent", header.Get("User-Agent"), tc.wantHeader)
		wantNotContains(t, "Accept", header.Get("Accept"), "cbor")
		expect.Equal(t, "UserAgent of the caller's config", config.UserAgent, tc.userAgent)
	})
}

// The cache decodes only JSON and protobuf, so it must not ask for CBOR even if client-go would.
func TestCBOREnabled(t *testing.T) {
	featuretesting.SetFeatureDuringTest(t, features.ClientsAllowCBOR, true)
	featuretesting.SetFeatureDuringTest(t, features.ClientsPreferCBOR, true)
	type typedWidget struct{ metav1.PartialObjectMetadata }
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(widgetKind, &typedWidget{})

	for name, contentType := range map[string]string{"default": "", "CBOR": runtime.ContentTypeCBOR} {
		targets := map[string]client.Object{
			name + ", typed":        &typedWidget{},
			name + ", unstructured": &unstructured.Unstructured{},
			name + ", metadata":     &metav1.PartialObjectMetadata{},
		}
		runCases(t, targets, func(t *testing.T, obj client.Object) {
			server := servertest.New()
			server.RefuseInitialEvents() // so that there is a list request too
			server.Put(object(widgetKind, "a", "w"))
			config := server.Config()
			config.ContentType = contentType
			r := startWithConfig(t, server, config, cache.Options{Scheme: scheme})
			obj.GetObjectKind().SetGroupVersionKind(widgetKind)

			r.must(r.cache.Get(t.Context(), key("a", "w"), obj, client.UnsafeDisableDeepCopy))

			for _, req := range server.Requests() {
				wantNotContains(t, "Accept of "+req.String(), req.Header.Get("Accept"), "cbor")
			}
		})
	}
}
