// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	discoveryv2 "k8s.io/api/apidiscovery/v2"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/test/operatortest/internal/spelling"
)

// WebhookWarnings returns a line for each of the project's webhooks that is never called, because
// its rules seem to have a typo.
func (r *Rehearsal) WebhookWarnings(ctx context.Context) string {
	webhooks := r.manifests.ownWebhooks()
	if len(webhooks) == 0 {
		return ""
	}

	served, err := discoverResources(ctx, r.Config)
	if err != nil {
		return fmt.Sprintf("warning: the rules of the webhooks were not checked: %v\n", err)
	}
	served = append(served, r.manifests.customResources()...)

	var lines strings.Builder
	for _, webhook := range webhooks {
		lines.WriteString(spelling.WebhookWarning(webhook.Name, webhook.Rules, served))
	}
	return lines.String()
}

// ownWebhooks returns the admission webhooks that are not prerequisites. Mutating ones have all the
// fields of validating ones, so one type serves for both.
func (m *manifests) ownWebhooks() (all []admissionv1.ValidatingWebhook) {
	for _, object := range m.objects {
		if object.GroupVersionKind().Group == admissionv1.GroupName && m.prerequisiteFiles[object] == "" {
			all = append(all, as[admissionv1.ValidatingWebhookConfiguration](object).Webhooks...)
		}
	}
	return all
}

// customResources returns each version of each CRD. Discovery omits a version that is not served,
// but the API server still converts requests to it for a webhook.
func (m *manifests) customResources() (all []spelling.Resource) {
	for _, object := range m.objects {
		if object.GetKind() != crdKind {
			continue
		}

		spec := as[apiextensionsv1.CustomResourceDefinition](object).Spec
		for _, version := range spec.Versions {
			all = append(all, spelling.Resource{
				Group: spec.Group, Version: version.Name, Plural: spec.Names.Plural, Kind: spec.Names.Kind,
			})
		}
	}
	return all
}

// discoverResources returns what the API server serves. It avoids client-go's discovery package,
// with which each project would have to compile every API group.
func discoverResources(ctx context.Context, config *rest.Config) ([]spelling.Resource, error) {
	config = rest.CopyConfig(config)
	config.Timeout = timeout
	config.NegotiatedSerializer = serializer.NewCodecFactory(runtime.NewScheme())
	config.AcceptContentTypes = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
	server, err := rest.UnversionedRESTClientFor(config)
	if err != nil {
		return nil, err
	}

	var all []spelling.Resource
	for _, path := range []string{"/api", "/apis"} {
		body, err := server.Get().AbsPath(path).DoRaw(ctx)
		if err != nil {
			return nil, err
		}

		var groups discoveryv2.APIGroupDiscoveryList
		if err := json.Unmarshal(body, &groups); err != nil {
			return nil, fmt.Errorf("decode %s: %w", path, err)
		}
		for _, group := range groups.Items {
			all = append(all, resourcesOf(group)...)
		}
	}
	return all, nil
}

func resourcesOf(group discoveryv2.APIGroupDiscovery) (all []spelling.Resource) {
	for _, version := range group.Versions {
		for _, resource := range version.Resources {
			// The singular is the kind in lower case.
			all = append(all, spelling.Resource{
				Group: group.Name, Version: version.Version, Plural: resource.Resource, Kind: resource.SingularResource,
			})
		}
	}
	return all
}
