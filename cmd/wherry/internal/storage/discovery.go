// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// discover returns the resources to search for owner references: those that can be listed and
// patched, each at the version to use for patching. It also returns an error message for each group
// version or resource that it had to skip.
//
// It avoids client-go's discovery client, which would link the types of all API groups into the
// binary.
func discover(ctx context.Context, m *migration) (resources []schema.GroupVersionResource, failures []string, err error) {
	groups, err := get[metav1.APIGroupList](ctx, m, "/apis")
	if err != nil {
		return nil, nil, err
	}

	core := metav1.APIGroup{Versions: []metav1.GroupVersionForDiscovery{{Version: "v1"}}}
	for _, group := range slices.Insert(groups.Groups, 0, core) {
		served := discoverGroup(ctx, m, group)
		failures = append(failures, served.failures...)

		for _, resource := range served.resources {
			if served.needsCRD(resource) {
				resource, err = inStorageVersion(ctx, m, resource)
				if err != nil {
					failures = append(failures, err.Error())
					continue
				}
			}
			resources = append(resources, resource)
		}
	}
	return resources, failures, nil
}

// A servedGroup is the result of discovery for one API group. It holds only the resources that are
// worth searching for owner references; see shouldSearch.
type servedGroup struct {
	resources    []schema.GroupVersionResource // each in its preferred version
	versionCount map[string]int                // by the name of the resource
	failures     []string                      // one for each version whose resources are unknown
}

// needsCRD reports whether the CRD of resource must be read to choose the version to patch. This is
// necessary only if resource may be a custom resource with several versions. Other CRDs are not
// read, because the user may lack permission.
func (g servedGroup) needsCRD(resource schema.GroupVersionResource) bool {
	mayBeCustom := strings.Contains(resource.Group, ".")
	mayHaveOtherVersion := g.versionCount[resource.Resource] > 1 || len(g.failures) > 0
	return mayBeCustom && mayHaveOtherVersion
}

// discoverGroup lists the resources in each version of group.
func discoverGroup(ctx context.Context, m *migration, group metav1.APIGroup) servedGroup {
	served := servedGroup{versionCount: map[string]int{}}
	for _, v := range group.Versions { // the preferred one is first
		version := schema.GroupVersion{Group: group.Name, Version: v.Version}
		url := "/apis/" + version.String()
		if version.Group == "" {
			url = "/api/v1"
		}
		list, err := get[metav1.APIResourceList](ctx, m, url)
		if err != nil {
			served.failures = append(served.failures, err.Error())
		}

		for _, r := range list.APIResources {
			if !shouldSearch(group.Name, r) {
				continue
			}
			if served.versionCount[r.Name] == 0 {
				served.resources = append(served.resources, version.WithResource(r.Name))
			}
			served.versionCount[r.Name]++
		}
	}
	return served
}

// shouldSearch reports whether to look for dependents in r. Events are skipped, because they are
// numerous and the garbage collector ignores them.
func shouldSearch(group string, r metav1.APIResource) bool {
	isEvent := r.Name == "events" && (group == "" || group == "events.k8s.io")
	canRewrite := slices.Contains(r.Verbs, "list") && slices.Contains(r.Verbs, "patch")
	return canRewrite && !isEvent
}

// inStorageVersion returns a custom resource at its storage version, because patching through
// another version drops any fields that the other version lacks. It returns resource unchanged if
// there is no CRD or the storage version is not served. In that case, the patch can drop fields,
// just like any other client's write.
func inStorageVersion(ctx context.Context, m *migration, resource schema.GroupVersionResource) (schema.GroupVersionResource, error) {
	crd, err := get[definition](ctx, m, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+resource.GroupResource().String())
	if apierrors.IsNotFound(err) {
		return resource, nil
	}
	if err != nil {
		return resource, err
	}

	if slices.Contains(crd.servedVersions(), crd.storageVersion()) {
		resource.Version = crd.storageVersion()
	}
	return resource, nil
}

// get requests a path from the API server and decodes the JSON response.
func get[T any](ctx context.Context, m *migration, url string) (result T, err error) {
	response := m.raw.Get().AbsPath(url).SetHeader("Accept", "application/json").Do(ctx)
	err = response.Error() // unlike the error of Raw, this has the server's message
	if err == nil {
		body, _ := response.Raw()
		err = json.Unmarshal(body, &result)
	}
	if err != nil {
		err = fmt.Errorf("get %s: %w", url, err)
	}
	return result, err
}
