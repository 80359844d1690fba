// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	theirs "sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	ours "github.com/wherry-dev/wherry/webhook/admission"
)

// podRules is a defaulter and a validator for pods, like those of an operator.
type podRules struct {
	// label is added to each pod.
	label string
}

func (r podRules) Default(_ context.Context, pod *corev1.Pod) error {
	if pod.Labels == nil {
		pod.Labels = map[string]string{}
	}
	pod.Labels[r.label] = "true"
	for i := range pod.Spec.Containers {
		pod.Spec.Containers[i].ImagePullPolicy = corev1.PullAlways
	}
	return nil
}

func judgePod(pod *corev1.Pod) error {
	for _, c := range pod.Spec.Containers {
		if strings.HasSuffix(c.Image, ":latest") {
			return errors.New("an image without a fixed tag")
		}
	}
	return nil
}

// ourRules and theirRules are podRules with the warnings type of each library.
type ourRules struct{ podRules }

func (ourRules) ValidateCreate(_ context.Context, pod *corev1.Pod) (ours.Warnings, error) {
	return nil, judgePod(pod)
}
func (ourRules) ValidateUpdate(_ context.Context, _, pod *corev1.Pod) (ours.Warnings, error) {
	return nil, judgePod(pod)
}
func (ourRules) ValidateDelete(context.Context, *corev1.Pod) (ours.Warnings, error) { return nil, nil }

type theirRules struct{ podRules }

func (theirRules) ValidateCreate(_ context.Context, pod *corev1.Pod) (theirs.Warnings, error) {
	return nil, judgePod(pod)
}
func (theirRules) ValidateUpdate(_ context.Context, _, pod *corev1.Pod) (theirs.Warnings, error) {
	return nil, judgePod(pod)
}
func (theirRules) ValidateDelete(context.Context, *corev1.Pod) (theirs.Warnings, error) {
	return nil, nil
}

// podReview returns an admission review for the creation of a typical pod.
func podReview() (string, error) {
	pod := &corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "team-00", Name: "web-00000", Labels: map[string]string{"app": "web", "tier": "front"}},
	}
	for i := range 2 {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{
			Name: fmt.Sprint("c", i), Image: "registry.example.com/web:1.2.3", Args: []string{"--listen=:8080", "--verbose"},
			Env:   []corev1.EnvVar{{Name: "A", Value: "1"}, {Name: "B", Value: "2"}, {Name: "C", Value: "3"}},
			Ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 8080, Protocol: corev1.ProtocolTCP}},
			Resources: corev1.ResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
				Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")},
			},
			VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}, {Name: "token", MountPath: "/var/run/token", ReadOnly: true}},
		})
	}
	object, err := json.Marshal(pod)
	if err != nil {
		return "", err
	}
	review, err := json.Marshal(admissionv1.AdmissionReview{
		TypeMeta: metav1.TypeMeta{APIVersion: "admission.k8s.io/v1", Kind: "AdmissionReview"},
		Request: &admissionv1.AdmissionRequest{
			UID: "0f8e7d6c", Operation: admissionv1.Create, Namespace: pod.Namespace, Name: pod.Name,
			Kind: metav1.GroupVersionKind{Version: "v1", Kind: "Pod"}, Resource: metav1.GroupVersionResource{Version: "v1", Resource: "pods"},
			Object: runtime.RawExtension{Raw: object},
		},
	})
	return string(review), err
}

// overHTTPS sends the review to the defaulter and then to the validator, like an API server.
func overHTTPS(defaulter, validator http.Handler) (probe.Figures, error) {
	review, err := podReview()
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/mutate", defaulter)
	mux.Handle("/validate", validator)
	server := httptest.NewTLSServer(mux)
	defer server.Close()
	c := server.Client()
	post := func(path string) error {
		resp, err := c.Post(server.URL+path, "application/json", strings.NewReader(review))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err == nil && !strings.Contains(string(answer), `"allowed":true`) {
			err = fmt.Errorf("%s: %s", path, answer)
		}
		return err
	}
	each, err := probe.Each(500, func(int) error { return errors.Join(post("/mutate"), post("/validate")) })
	return probe.Figures{probe.Call: each}, err
}

func measureAdmission(b *bench) ([]result, error) {
	scheme, rules := runtime.NewScheme(), podRules{"checked"}
	var our, their [2]http.Handler
	var errs [4]error
	our[0], errs[0] = ours.StandaloneWebhook(ours.WithDefaulter(scheme, ourRules{rules}), ours.StandaloneOptions{MetricsPath: "/mutate"})
	our[1], errs[1] = ours.StandaloneWebhook(ours.WithValidator(scheme, ourRules{rules}), ours.StandaloneOptions{MetricsPath: "/validate"})
	their[0], errs[2] = theirs.StandaloneWebhook(theirs.WithDefaulter(scheme, theirRules{rules}), theirs.StandaloneOptions{MetricsPath: "/mutate"})
	their[1], errs[3] = theirs.StandaloneWebhook(theirs.WithValidator(scheme, theirRules{rules}), theirs.StandaloneOptions{MetricsPath: "/validate"})
	if err := errors.Join(corev1.AddToScheme(scheme), errors.Join(errs[:]...)); err != nil {
		return nil, err
	}
	return inTurns("default and validate a pod, over HTTPS", b.rounds, our, their, func(h [2]http.Handler) (probe.Figures, error) {
		return overHTTPS(h[0], h[1])
	})
}
