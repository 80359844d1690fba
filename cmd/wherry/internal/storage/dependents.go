// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// rewriteDependents updates all owner references that name an old version of the CRD to the storage
// version. The garbage collector looks up an owner in the version that the reference names, so once
// that version is removed, it would never delete the dependent.
//
// A resource that cannot be listed causes only a warning, because most clusters have one that is
// unavailable or forbidden.
func rewriteDependents(ctx context.Context, m *migration) error {
	m.say("Looking for owner references to an old version across all resources.")
	resources, unchecked, err := discover(ctx, m)
	if err != nil {
		return err
	}

	p := &pass{migration: m, edit: m.crd.moveOwnerReferences}
	for _, resource := range resources {
		err := m.eachObject(ctx, resource, func(obj *metav1.PartialObjectMetadata) error { return p.patch(ctx, resource, obj) })
		if errors.Is(err, errGaveUp) || ctx.Err() != nil {
			return p.outcome(cmp.Or(err, ctx.Err()))
		}
		if err != nil {
			unchecked = append(unchecked, err.Error())
		}
	}

	m.say("Objects with owner references to an old version: %d.", p.written)
	if len(unchecked) > 0 {
		m.say("Warning: some resources were not checked. "+
			"Objects of these types that are owned by a %s may not be deleted with their owner.\n  %s",
			m.crd.Spec.Names.Kind, strings.Join(unchecked, "\n  "))
	}
	return p.outcome(nil)
}

// moveOwnerReferences returns the changes that update the owner references of obj to the storage
// version, and whether any reference needs that.
func (d *definition) moveOwnerReferences(obj *metav1.PartialObjectMetadata) (changes, bool) {
	owners := slices.Clone(obj.OwnerReferences)
	moved := false
	for i, owner := range owners {
		if owner.Kind == d.Spec.Names.Kind && d.namesOld(owner.APIVersion) {
			owners[i].APIVersion, moved = d.storageAPIVersion(), true
		}
	}
	return changes{ResourceVersion: obj.ResourceVersion, OwnerReferences: owners}, moved
}

// discover returns one version of each resource that can be listed and patched, and an error
// message for each group version whose discovery failed.
//
// It avoids client-go's discovery client, which would link the types of all API groups into the
// binary.
func discover(ctx context.Context, m *migration) (resources []schema.GroupVersionResource, failures []string, err error) {
	groups, err := get[metav1.APIGroupList](ctx, m, "/apis")
	if err != nil {
		return nil, nil, err
	}

	versions := []schema.GroupVersion{{Version: "v1"}}
	for _, group := range groups.Groups {
		for _, version := range group.Versions { // the preferred one is first
			versions = append(versions, schema.GroupVersion{Group: group.Name, Version: version.Version})
		}
	}

	// Skip events by marking them as seen. There are many, and the garbage collector ignores them.
	seen := map[schema.GroupResource]bool{{Resource: "events"}: true, {Group: "events.k8s.io", Resource: "events"}: true}
	for _, version := range versions {
		url := "/apis/" + version.String()
		if version.Group == "" {
			url = "/api/v1"
		}
		list, err := get[metav1.APIResourceList](ctx, m, url)
		if err != nil {
			failures = append(failures, err.Error())
		}

		for _, r := range list.APIResources {
			resource := version.WithResource(r.Name)
			if slices.Contains(r.Verbs, "list") && slices.Contains(r.Verbs, "patch") && !seen[resource.GroupResource()] {
				seen[resource.GroupResource()] = true
				resources = append(resources, resource)
			}
		}
	}
	return resources, failures, nil
}

// get requests a path from the API server and decodes the JSON response.
func get[T any](ctx context.Context, m *migration, url string) (result T, err error) {
	body, err := m.raw.Get().AbsPath(url).SetHeader("Accept", "application/json").DoRaw(ctx)
	if err == nil {
		err = json.Unmarshal(body, &result)
	}
	if err != nil {
		err = fmt.Errorf("get %s: %w", url, err)
	}
	return result, err
}
