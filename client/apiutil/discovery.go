// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"slices"
	"sort"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
)

// acceptAggregated requests aggregated discovery documents. A server that does not support them returns the
// older ones.
const acceptAggregated = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList," +
	"application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json"

const (
	// corePath and namedPath are the roots of the core group and of all others.
	corePath, namedPath = "/api", "/apis"
	// discoveryTimeout limits a request with its retries, unless the HTTP client or the config has a timeout.
	// It is above the minute after which an API server gives up, so it cuts off no answer that can still come.
	discoveryTimeout = 70 * time.Second
	// discoveryBurst is the burst of the rate limiter, unless the config has one.
	discoveryBurst = 300
)

// ErrResourceDiscoveryFailed reports API groups whose resources could not be discovered, with the error of each
// version. The usual cause is an extension API server that is down. Other groups are not affected. It is
// returned wrapped and as a pointer: use errors.As with a *ErrResourceDiscoveryFailed.
type ErrResourceDiscoveryFailed map[schema.GroupVersion]error

// Error lists the versions with their errors, sorted.
func (e *ErrResourceDiscoveryFailed) Error() string {
	parts := make([]string, 0, len(*e))
	for _, gv := range e.versions() {
		parts = append(parts, fmt.Sprintf("%s: %v", gv, (*e)[gv]))
	}
	return "unable to retrieve the complete list of server APIs: " + strings.Join(parts, ", ")
}

// Unwrap returns the errors in the order of Error. A NotFound error becomes a NoMatch error: it is not about an object.
func (e *ErrResourceDiscoveryFailed) Unwrap() []error {
	errs := make([]error, 0, len(*e))
	for _, gv := range e.versions() {
		cause := (*e)[gv]
		if apierrors.IsNotFound(cause) {
			cause = &meta.NoResourceMatchError{PartialResource: gv.WithResource("")}
		}
		errs = append(errs, cause)
	}
	return errs
}

func (e *ErrResourceDiscoveryFailed) versions() []schema.GroupVersion {
	sorted := slices.Collect(maps.Keys(*e))
	sort.Slice(sorted, func(i, j int) bool { return sorted[i].String() < sorted[j].String() })
	return sorted
}

// errStale is the error of versions that an aggregated discovery document marks as stale. It contains no details.
var errStale = errors.New("discovery is stale: the extension API server of this group does not respond")

// A resource is a resource of the server, as far as the mapper needs it.
type resource struct {
	name, singular, kind string
	namespaced           bool
}

// groupDocument contains the fields that are used of an aggregated discovery document.
type groupDocument struct {
	Items []struct {
		Metadata struct {
			Name string `json:"name"`
		} `json:"metadata"`
		Versions []struct {
			Version   string `json:"version"`
			Freshness string `json:"freshness"`
			Resources []struct {
				Resource     string `json:"resource"`
				ResponseKind *struct {
					Kind string `json:"kind"`
				} `json:"responseKind"`
				Scope            string `json:"scope"`
				SingularResource string `json:"singularResource"`
			} `json:"resources"`
		} `json:"versions"`
	} `json:"items"`
}

// discovery reads the API resources of the server.
type discovery struct {
	client  rest.Interface
	timeout time.Duration
}

func newDiscovery(config *rest.Config, httpClient *http.Client) (*discovery, error) {
	cfg := rest.CopyConfig(config)
	cfg.GroupVersion, cfg.APIPath = &schema.GroupVersion{}, ""
	cfg.ContentType, cfg.AcceptContentTypes = "application/json", ""
	cfg.Burst = cmp.Or(cfg.Burst, discoveryBurst)
	cfg.NegotiatedSerializer = serializer.NewCodecFactory(newMetaScheme()).WithoutConversion()
	if cfg.UserAgent == "" {
		cfg.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	client, err := rest.UnversionedRESTClientForConfigAndClient(cfg, httpClient)
	if err != nil {
		return nil, err
	}
	return &discovery{client: client, timeout: cmp.Or(max(httpClient.Timeout, 0), max(cfg.Timeout, 0), discoveryTimeout)}, nil
}

// root returns the versions under /api or /apis, the preferred one of each group first. They have their kinds if
// the document is aggregated.
func (d *discovery) root(ctx context.Context, path string) (listed []version, aggregated bool, err error) {
	body, contentType, err := d.get(ctx, path, acceptAggregated)
	aggregated = isAggregated(contentType)
	switch {
	case apierrors.IsNotFound(err) && path == corePath: // an extension API server has no core group
		return nil, false, nil
	case apierrors.IsNotFound(err): // not wrapped, or the caller of a client would take its object for gone
		return nil, false, fmt.Errorf("%w (%s: %v)", errNoGroups, path, err)
	case err != nil:
		return nil, false, fmt.Errorf("failed to get server groups: %w", err) // programs match the text
	case aggregated:
		listed, err = parseAggregated(body)
	default:
		listed, err = parseVersions(body)
	}
	if err != nil {
		return nil, false, fmt.Errorf("decode the API groups under %s: %w", path, err)
	}
	return listed, aggregated, nil
}

func (d *discovery) get(ctx context.Context, path, accept string) ([]byte, string, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	var contentType string
	result := d.client.Get().AbsPath(path).SetHeader("Accept", accept).Do(ctx).ContentType(&contentType)
	if err := result.Error(); err != nil {
		return nil, "", err
	}
	body, err := result.Raw()
	return body, contentType, err
}

func isAggregated(contentType string) bool {
	_, params, err := mime.ParseMediaType(contentType)
	return err == nil && params["g"] == "apidiscovery.k8s.io" && params["as"] == "APIGroupDiscoveryList"
}

func parseAggregated(body []byte) ([]version, error) {
	var doc groupDocument
	if err := json.Unmarshal(body, &doc); err != nil {
		return nil, err
	}
	var listed []version
	for _, item := range doc.Items {
		for _, v := range item.Versions {
			var resources []resource
			for _, r := range v.Resources {
				if r.ResponseKind == nil || r.ResponseKind.Kind == "" {
					continue // a resource that only has subresources has no kind
				}
				resources = append(resources, resource{
					name: r.Resource, singular: r.SingularResource,
					kind: r.ResponseKind.Kind, namespaced: r.Scope == "Namespaced",
				})
			}
			gv := schema.GroupVersion{Group: item.Metadata.Name, Version: v.Version}
			listed = append(listed, version{name: gv, kinds: newKinds(gv, resources), stale: v.Freshness == "Stale"})
		}
	}
	return listed, nil
}

// parseVersions decodes the older documents, which have no resources.
func parseVersions(body []byte) ([]version, error) {
	var doc struct {
		Versions []string          `json:"versions"` // under /api
		Groups   []metav1.APIGroup `json:"groups"`   // under /apis
	}
	if err := json.Unmarshal(body, &doc); err != nil {
		return nil, err
	}
	var listed []version
	for _, name := range doc.Versions {
		listed = append(listed, version{name: schema.GroupVersion{Version: name}, unread: true})
	}
	for _, g := range doc.Groups {
		first := len(listed)
		for _, v := range g.Versions {
			at := len(listed)
			if v.Version == g.PreferredVersion.Version {
				at = first
			}
			listed = slices.Insert(listed, at, version{name: schema.GroupVersion{Group: g.Name, Version: v.Version}, unread: true})
		}
	}
	return listed, nil
}

func versionPath(gv schema.GroupVersion) string { return apiPath(gv.Group) + "/" + gv.String() }

// version returns the kinds of a version, or nil if the server does not have it.
func (d *discovery) version(ctx context.Context, gv schema.GroupVersion) (*kinds, error) {
	if len(rest.IsValidPathSegmentName(gv.Group))+len(rest.IsValidPathSegmentName(gv.Version)) > 0 {
		return nil, nil // the path would be that of something else
	}
	body, _, err := d.get(ctx, versionPath(gv), "application/json")
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var list metav1.APIResourceList
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, err
	}
	if list.Kind != "" && list.Kind != "APIResourceList" {
		return nil, fmt.Errorf("the server sent a %s instead of a list of resources", list.Kind)
	}
	resources := make([]resource, 0, len(list.APIResources))
	for _, r := range list.APIResources {
		if strings.Contains(r.Name, "/") {
			continue
		}
		resources = append(resources, resource{name: r.Name, singular: r.SingularName, kind: r.Kind, namespaced: r.Namespaced})
	}
	return newKinds(gv, resources), nil
}
