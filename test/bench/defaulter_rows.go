// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	theirs "sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
	ours "github.com/wherry-dev/wherry/webhook/admission"
)

// appDefaults is a defaulter that changes one field of a custom resource.
type appDefaults struct{}

func (appDefaults) Default(_ context.Context, app *workload.App) error {
	app.Spec.Replicas++
	return nil
}

// appReview returns an admission review for the creation of an App. Its keys are sorted, as they
// are when the server sends a custom resource.
func appReview() ([]byte, error) {
	app := workload.NewApp(0)
	app.SetGroupVersionKind(workload.GroupVersion.WithKind("App"))
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(app)
	if err != nil {
		return nil, err
	}
	object, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}

	return json.Marshal(admissionv1.AdmissionReview{
		TypeMeta: metav1.TypeMeta{APIVersion: "admission.k8s.io/v1", Kind: "AdmissionReview"},
		Request: &admissionv1.AdmissionRequest{
			UID:       "0f8e7d6c",
			Operation: admissionv1.Create,
			Namespace: app.Namespace,
			Name:      app.Name,
			Kind:      metav1.GroupVersionKind(app.GroupVersionKind()),
			Object:    runtime.RawExtension{Raw: object},
		},
	})
}

// measureDefaulter measures the handler alone, without a connection.
func measureDefaulter(b *bench) ([]result, error) {
	review, err := appReview()
	if err != nil {
		return nil, err
	}

	const reviewsPerRound = 500
	measure := func(handler http.Handler) (probe.Figures, error) {
		return probe.Cost(reviewsPerRound, func(int) error { return serveReview(handler, review) })
	}
	scheme := workload.Scheme()
	var ourHandler http.Handler = ours.WithDefaulter(scheme, appDefaults{})
	var theirHandler http.Handler = theirs.WithDefaulter(scheme, appDefaults{})
	return inTurns("default a custom resource", b.rounds, ourHandler, theirHandler, measure)
}

// serveReview passes a review to a handler, and checks that the response has a patch.
func serveReview(handler http.Handler, review []byte) error {
	body := bytes.NewReader(review)
	request := httptest.NewRequestWithContext(context.Background(), http.MethodPost, "/", body)
	request.Header.Set("Content-Type", runtime.ContentTypeJSON)
	response := httptest.NewRecorder()

	handler.ServeHTTP(response, request)

	if !bytes.Contains(response.Body.Bytes(), []byte(`"patch":`)) {
		return fmt.Errorf("the answer has no patch: %s", response.Body)
	}
	return nil
}
