// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"encoding/json"
	"fmt"

	discoveryv2 "k8s.io/api/apidiscovery/v2"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/test/operatortest/internal/spelling"
)

// WebhookWarnings returns a line for each of the project's webhooks that is never called because of
// an apparent typo in its rules.
func (r *Rehearsal) WebhookWarnings(ctx context.Context) string {
	if !r.project.HasAdmissionWebhooks() {
		return ""
	}

	served, err := discoverResources(ctx, r.Config)
	if err != nil {
		return fmt.Sprintf("warning: the rules of the webhooks were not checked: %v\n", err)
	}
	return r.project.WebhookWarnings(served)
}

// discoverResources returns the resources that the API server serves. It avoids client-go's
// discovery package, which would force every project to compile all API groups.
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
