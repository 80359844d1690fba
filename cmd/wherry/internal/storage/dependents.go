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

	apierrors "k8s.io/apimachinery/pkg/api/errors"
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

	p := &dependentsPass{pass: pass{migration: m}}
	for _, resource := range resources {
		err := m.eachObject(ctx, resource, func(obj *metav1.PartialObjectMetadata) error { return p.rewrite(ctx, resource, obj) })
		if errors.Is(err, errGaveUp) || ctx.Err() != nil {
			return p.outcome(cmp.Or(err, ctx.Err()))
		}
		if err != nil {
			unchecked = append(unchecked, err.Error())
		}
	}

	m.say("Objects with owner references to an old version: %d.", p.moved)
	if p.repaired > 0 {
		m.say("Objects whose owner references an earlier run still managed: %d. "+
			"If your operator has released any with server-side apply, check that their references are gone.", p.repaired)
	}
	if len(unchecked) > 0 {
		m.say("Warning: some resources were not checked. "+
			"Objects of these types that are owned by a %s may not be deleted with their owner.\n  %s",
			m.crd.Spec.Names.Kind, strings.Join(unchecked, "\n  "))
		m.say("Another run finds these references only if their version is deprecated or no longer served.")
	}
	return p.outcome(nil)
}

// A dependentsPass is a pass over the objects of all resources.
type dependentsPass struct {
	pass
	moved    int // the objects whose owner references were updated
	repaired int // the objects that only had this command as a field manager, from an earlier run
}

// rewrite updates the owner references of obj, and then gives them back to their field managers.
// Like patch, it returns an error only if the whole pass must stop.
func (p *dependentsPass) rewrite(ctx context.Context, resource schema.GroupVersionResource, obj *metav1.PartialObjectMetadata) error {
	if !slices.ContainsFunc(obj.OwnerReferences, p.crd.isKindOf) {
		return nil
	}

	var formerManagers []metav1.ManagedFieldsEntry
	move := func(current *metav1.PartialObjectMetadata) (changes, bool) {
		formerManagers = current.ManagedFields // after a conflict, current is newer than obj
		return p.crd.moveOwnerReferences(current)
	}
	giveBack := func(current *metav1.PartialObjectMetadata) (changes, bool) {
		return giveBackFields(current, formerManagers)
	}

	moved, err := p.patch(ctx, resource, obj, move)
	if err != nil {
		return err
	}
	if moved != nil {
		p.moved++
		_, err = p.patch(ctx, resource, moved, giveBack)
		return err
	}

	// An interrupted run, or a release before 0.20.0, may have sent only the first patch. The former
	// manager is then unknown. It gets the reference back when it applies that again.
	repaired, err := p.patch(ctx, resource, obj, giveBack)
	if repaired != nil {
		p.repaired++
	}
	return err
}

// isKindOf reports whether owner is an object of the CRD, in any version.
func (d *definition) isKindOf(owner metav1.OwnerReference) bool {
	return owner.Kind == d.Spec.Names.Kind && strings.HasPrefix(owner.APIVersion, d.Spec.Group+"/")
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

// discover returns each resource that can be listed and patched, in the version to patch it in. It
// also returns an error message for each group version or resource that it has to leave out.
//
// It avoids client-go's discovery client, which would link the types of all API groups into the
// binary.
func discover(ctx context.Context, m *migration) (resources []schema.GroupVersionResource, failures []string, err error) {
	groups, err := get[metav1.APIGroupList](ctx, m, "/apis")
	if err != nil {
		return nil, nil, err
	}

	versions := []schema.GroupVersion{{Version: "v1"}}
	needsCRD := map[string]bool{} // by group
	for _, group := range groups.Groups {
		mayBeCustom := strings.Contains(group.Name, ".")
		needsCRD[group.Name] = mayBeCustom && len(group.Versions) > 1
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
			canRewrite := slices.Contains(r.Verbs, "list") && slices.Contains(r.Verbs, "patch")
			if !canRewrite || seen[resource.GroupResource()] {
				continue
			}
			seen[resource.GroupResource()] = true

			if needsCRD[resource.Group] {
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

// inStorageVersion returns a custom resource in its storage version, because a patch through
// another version drops the fields which that version lacks. It returns resource as it is if that
// has no CRD, or if the storage version is not served. In that case the patch can drop such fields,
// as any other client's write does.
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
