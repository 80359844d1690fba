// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
)

// newExampleServer returns an API server with one pod. It prints each request.
func newExampleServer() *servertest.Server {
	server := newQuietServer()
	server.Intercept(func(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		if r.Resource == "" {
			return serve()
		}
		fmt.Println(strings.TrimSpace(strings.Join([]string{r.HTTP.Method, r.HTTP.URL.RequestURI(), string(bytes.TrimSpace(r.Body))}, " ")))
		switch r.SubResource {
		case "scale":
			return servertest.Reply(http.StatusOK, &autoscalingv1.Scale{
				APIVersion: "autoscaling/v1", Kind: "Scale", Spec: autoscalingv1.ScaleSpec{Replicas: 3},
			}), nil
		case "eviction":
			return servertest.Reply(http.StatusCreated, metav1.Status{APIVersion: "v1", Kind: "Status", Status: "Success"}), nil
		}
		return serve()
	})
	return server
}

func newQuietServer() *servertest.Server {
	server := servertest.New()
	server.Put(&corev1.Pod{
		Namespace:  "default",
		Name:       "web",
		UID:        "u1",
		Labels:     map[string]string{"app": "web", "tier": "front"},
		Finalizers: []string{"other/f"},
		Spec:       corev1.PodSpec{NodeName: "n1"},
	})
	return server
}
