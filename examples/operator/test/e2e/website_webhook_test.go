// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
)

// TestWebsiteWebhooks sends requests to a real API server, which calls the operator's webhooks.
func TestWebsiteWebhooks(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme)
	obj := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})

	// Kubernetes allows a dot in a name, so this rejection must come from the validator.
	obj.Name = "no.label"
	err := operator.Create(t.Context(), obj)
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "metadata.name") {
		t.Errorf("create with a name that is no label: %v", err)
	}

	// An empty spec gets its page from the defaulter, and its replicas from the CRD's default.
	// Create copies the stored object back into obj.
	obj.Name = "plain"
	obj.Spec = v1alpha1.WebsiteSpec{}
	must(t, operator.Create(t.Context(), obj))
	if obj.Spec.HTML != "<h1>Welcome to plain</h1>" || *obj.Spec.Replicas != 1 {
		t.Errorf("defaults: %+v", obj.Spec)
	}
}
