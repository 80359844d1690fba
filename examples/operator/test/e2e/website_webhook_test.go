// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
)

func TestWebsiteWebhooks(t *testing.T) {
	operator := start(t, v1alpha1.AddToScheme)
	obj := readSample(t, "web_v1alpha1_website.yaml", &v1alpha1.Website{})
	obj.Name = "no.label"
	if err := operator.Create(t.Context(), obj); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "metadata.name") {
		t.Errorf("create with a name that is no label: %v", err)
	}
	obj.Name, obj.Spec = "plain", v1alpha1.WebsiteSpec{}
	must(t, operator.Create(t.Context(), obj))
	if obj.Spec.HTML != "<h1>Welcome to plain</h1>" || *obj.Spec.Replicas != 1 {
		t.Errorf("defaults: %+v", obj.Spec)
	}
}
