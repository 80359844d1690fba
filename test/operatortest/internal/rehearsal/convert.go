// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/test/operatortest/internal/roundtrip"
)

// Versions returns the versions that the manifests define for a kind.
func (r *Rehearsal) Versions(kind schema.GroupKind) []apiextensionsv1.CustomResourceDefinitionVersion {
	return r.project.CRDSpec(kind).Versions
}

// ConversionFiles returns a glob pattern for the project's source files that convert kind. They are
// in api/<version>, or in api/<group>/<version> for additional API groups.
func (r *Rehearsal) ConversionFiles(kind schema.GroupKind) string {
	group, _, _ := strings.Cut(kind.Group, ".")
	suffix := "/*/" + strings.ToLower(kind.Kind) + "_conversion.go"

	// Glob fails only for a malformed pattern.
	matches, _ := fs.Glob(os.DirFS(filepath.Clean(r.project.Dir)), "api/"+group+suffix)
	if len(matches) > 0 {
		return "api/" + group + suffix
	}
	return "api" + suffix
}

// Convert converts object to another version by calling the operator's conversion webhook directly.
// This bypasses the API server, so nothing is validated. If the webhook answers with a failure, the
// error wraps a [roundtrip.Rejection]. For status 500, it wraps [roundtrip.ErrInternal].
func (r *Rehearsal) Convert(ctx context.Context, object *unstructured.Unstructured, version string) (*unstructured.Unstructured, error) {
	kind := object.GroupVersionKind().GroupKind()
	hook := r.project.CRDConversion(kind).Webhook
	if hook == nil || hook.ClientConfig == nil || hook.ClientConfig.Service == nil {
		return nil, errors.New("the CRD has no conversion webhook: see config/crd/kustomization.yaml")
	}

	review := apiextensionsv1.ConversionReview{
		TypeMeta: metav1.TypeMeta{
			APIVersion: apiextensionsv1.SchemeGroupVersion.String(),
			Kind:       "ConversionReview",
		},
		Request: &apiextensionsv1.ConversionRequest{
			UID:               "test",
			DesiredAPIVersion: kind.Group + "/" + version,
			Objects:           []runtime.RawExtension{{Object: object}},
		},
	}
	if err := r.WithOperator(func() error {
		return r.callWebhook(ctx, ptr.Deref(hook.ClientConfig.Service.Path, "/"), &review)
	}); err != nil {
		return nil, err
	}

	response := ptr.Deref(review.Response, apiextensionsv1.ConversionResponse{})
	if len(response.ConvertedObjects) != 1 {
		return nil, fmt.Errorf("convert to %s: %w", version, roundtrip.Rejection(response.Result.Message))
	}
	converted := &unstructured.Unstructured{}
	return converted, converted.UnmarshalJSON(response.ConvertedObjects[0].Raw)
}

// callWebhook posts review to path on the operator's webhook server, and decodes the response back
// into review.
func (r *Rehearsal) callWebhook(ctx context.Context, path string, review *apiextensionsv1.ConversionReview) error {
	body, err := json.Marshal(review)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://127.0.0.1:"+r.ports.webhooks+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")

	// The certificate need not be verified, because the server is a local process that this package
	// has started.
	transport := &http.Transport{
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		DisableKeepAlives: true,
	}
	response, err := (&http.Client{Transport: transport, Timeout: timeout}).Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()

	if response.StatusCode == http.StatusInternalServerError {
		return fmt.Errorf("the operator returned %w for %s", roundtrip.ErrInternal, path)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the operator returned %s for %s", response.Status, path)
	}
	return json.NewDecoder(response.Body).Decode(review)
}
