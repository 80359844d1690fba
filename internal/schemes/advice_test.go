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
	"github.com/wherry-dev/wherry/webhook/admission"
)

// Neither the object of a webhook nor the body of a subresource has to be in the scheme.
func TestNoAdviceWhereTheKindIsNotNeeded(t *testing.T) {
	original := log.Log
	t.Cleanup(func() { log.Log = original })
	log.Log = funcr.New(func(_, line string) { t.Errorf("logged %s", line) }, funcr.Options{})
	scheme := runtime.NewScheme()
	if err := appsv1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	if err := admission.NewDecoder(scheme).DecodeRaw(runtime.RawExtension{Raw: []byte(`{"apiVersion":"v1","kind":"Pod"}`)}, &corev1.Pod{}); err != nil {
		t.Error(err)
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: 2}}) // the client reports a failure
	}))
	defer server.Close()
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(appsv1.SchemeGroupVersion.WithKind("Deployment"), meta.RESTScopeNamespace)
	c, err := client.New(&rest.Config{Host: server.URL}, client.Options{Scheme: scheme, Mapper: mapper})
	if err != nil {
		t.Fatal(err)
	}
	var scale autoscalingv1.Scale
	parent := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "a"}}
	if err := c.SubResource("scale").Get(t.Context(), parent, &scale); err != nil || scale.Spec.Replicas != 2 {
		t.Errorf("got %v and %d replicas", err, scale.Spec.Replicas)
	}
}
