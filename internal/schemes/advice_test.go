// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package schemes_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// The library logs advice when a type is missing from the scheme. It must stay silent where the
// type need not be registered. Here, the scheme has neither Pod nor Scale.
func TestNoAdviceWhereTheKindIsNotNeeded(t *testing.T) {
	originalLog := log.Log
	t.Cleanup(func() { log.Log = originalLog })
	log.Log = funcr.New(func(_, line string) { t.Errorf("unexpected log line: %s", line) }, funcr.Options{})
	scheme := runtime.NewScheme()
	if err := appsv1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}

	t.Run("object of an admission request", func(t *testing.T) {
		rawPod := runtime.RawExtension{Raw: []byte(`{"apiVersion":"v1","kind":"Pod"}`)}

		err := admission.NewDecoder(scheme).DecodeRaw(rawPod, &corev1.Pod{})

		expect.ErrorIs(t, "DecodeRaw", err, nil)
	})

	t.Run("body of a subresource", func(t *testing.T) {
		const replicas = 2
		c := newClientOfScaleServer(t, scheme, replicas)
		deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}}

		var scale autoscalingv1.Scale
		err := c.SubResource("scale").Get(t.Context(), deployment, &scale)

		expect.ErrorIs(t, "Get", err, nil)
		expect.Equal(t, "replicas", scale.Spec.Replicas, replicas)
	})
}

// newClientOfScaleServer returns a client for Deployments whose server always answers with a Scale.
func newClientOfScaleServer(t *testing.T, scheme *runtime.Scheme, replicas int32) client.Client {
	t.Helper()
	scale := autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: replicas}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		expect.ErrorIs(t, "sending the Scale", json.NewEncoder(w).Encode(scale), nil)
	}))
	t.Cleanup(server.Close)

	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(appsv1.SchemeGroupVersion.WithKind("Deployment"), meta.RESTScopeNamespace)
	c, err := client.New(&rest.Config{Host: server.URL}, client.Options{Scheme: scheme, Mapper: mapper})
	if err != nil {
		t.Fatal(err)
	}
	return c
}
