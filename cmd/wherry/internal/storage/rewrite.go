// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

const (
	fieldManager = "wherry-migrate-storage"
	pageSize     = 500

	// mostFailures is the number of failed objects after which a pass gives up. Without a limit, a
	// webhook that is down could make the command sit through a timeout for every remaining object.
	mostFailures = 10
)

var (
	patchOptions  = metav1.PatchOptions{FieldManager: fieldManager}
	errGaveUp     = errors.New("too many failures")
	errNotWritten = errors.New("these objects could not be written")
)

// changes is the metadata section of a merge patch.
type changes struct {
	ResourceVersion string                      `json:"resourceVersion,omitempty"`
	ManagedFields   []metav1.ManagedFieldsEntry `json:"managedFields,omitempty"`
	OwnerReferences []metav1.OwnerReference     `json:"ownerReferences,omitempty"`
}

// An editFunc returns the changes for an object, and whether the object must be patched.
type editFunc func(*metav1.PartialObjectMetadata) (changes, bool)

// A pass patches a series of objects. It continues when an object fails, and collects the failures
// so that the user can see them together.
type pass struct {
	*migration
	failures []string // a message for each object that could not be patched
}

// rewriteObjects patches each object of the CRD so that the server stores it in the storage
// version, and updates its managed fields to match.
//
// alreadyStored means that Kubernetes' migrator has already rewritten the objects. In that case,
// only those whose managed fields still refer to an old version are patched.
func (m *migration) rewriteObjects(ctx context.Context, alreadyStored bool) error {
	edit := func(obj *metav1.PartialObjectMetadata) (changes, bool) {
		if !slices.ContainsFunc(obj.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return m.crd.namesOld(e.APIVersion) }) {
			// An empty patch overwrites nothing, so it needs no resourceVersion.
			return changes{}, !alreadyStored
		}
		return changes{ResourceVersion: obj.ResourceVersion, ManagedFields: m.crd.moveManagedFields(obj.ManagedFields)}, true
	}

	p, written := &pass{migration: m}, 0
	resource := m.crd.resource(m.crd.storageVersion())
	patch := func(obj *metav1.PartialObjectMetadata) error {
		patched, err := p.patch(ctx, resource, obj, edit)
		if patched != nil {
			written++
		}
		return err
	}
	err := m.eachObject(ctx, resource, patch)

	// A single object that cannot be converted fails the whole list request, with an error that
	// doesn't name the object. To identify it, try listing the other versions. The list can succeed at
	// the version in which the object is stored, and patching the object then fails with its name.
	for _, version := range m.crd.servedVersions() {
		if err != nil && len(p.failures) == 0 && version != resource.Version {
			_ = m.eachObject(ctx, m.crd.resource(version), patch) // keep the original error
		}
	}
	if err := p.outcome(err); err != nil {
		return err
	}

	if alreadyStored {
		m.say("Objects whose managed fields referred to an old version: %d.", written)
	} else {
		m.say("Objects rewritten: %d.", written)
	}
	return nil
}

// moveManagedFields returns the entries with the storage version in place of old versions, so that
// each field manager keeps its fields.
func (d *definition) moveManagedFields(entries []metav1.ManagedFieldsEntry) (result []metav1.ManagedFieldsEntry) {
	for _, e := range entries {
		if d.namesOld(e.APIVersion) {
			e.APIVersion = d.storageAPIVersion()
		}

		// A manager has one entry for each version through which it updated the object, so two entries
		// can now collide.
		result = addEntry(result, e)
	}
	return result
}

func fieldSet(e metav1.ManagedFieldsEntry) *fieldpath.Set {
	set := fieldpath.NewSet()
	if e.FieldsV1 != nil {
		// The server wrote this JSON with the same library, so it is valid.
		_ = set.FromJSON(bytes.NewReader(e.FieldsV1.GetRawBytes()))
	}
	return set
}

// eachObject lists a resource across all namespaces, page by page, and calls visit for each object.
func (m *migration) eachObject(
	ctx context.Context, resource schema.GroupVersionResource, visit func(*metav1.PartialObjectMetadata) error,
) error {
	options, seen := metav1.ListOptions{Limit: pageSize}, 0
	for {
		page, err := m.metadata.Resource(resource).List(ctx, options)

		// If the continue token has expired, the server offers a new one that resumes from a newer state.
		// Using it is safe, because anything written since is already in the storage version.
		if status, ok := errors.AsType[*apierrors.StatusError](err); ok &&
			apierrors.IsResourceExpired(err) && status.ErrStatus.Continue != "" {
			options.Continue = status.ErrStatus.Continue
			continue
		}
		if err != nil {
			return fmt.Errorf("list %s: %w", resource.GroupResource(), err)
		}

		for i := range page.Items {
			if err := visit(&page.Items[i]); err != nil {
				return err
			}
			seen++
			m.progress("%s: %d so far.", resource.GroupResource(), seen)
		}

		options.Continue = page.Continue
		if page.Continue == "" {
			return nil
		}
	}
}

// patch applies edit to one object, retrying on conflicts and ignoring an object that has been
// deleted. It returns the patched object, or nil if it has written nothing.
//
// Failures are collected in p.failures. patch returns an error only if the whole pass must stop,
// because ctx has ended or too many objects have failed.
func (p *pass) patch(
	ctx context.Context, resource schema.GroupVersionResource, obj *metav1.PartialObjectMetadata, edit editFunc,
) (patched *metav1.PartialObjectMetadata, err error) {
	client, namespace, name := p.metadata.Resource(resource).Namespace(obj.Namespace), obj.Namespace, obj.Name
	backoff := retry.DefaultRetry
	backoff.Steps = 20 // an operator may write the status several times in a row

	err = retry.RetryOnConflict(backoff, func() error {
		edits, needed := edit(obj)
		if !needed {
			return nil
		}
		patch, err := json.Marshal(map[string]changes{"metadata": edits})
		if err != nil {
			return err
		}

		result, patchErr := client.Patch(ctx, name, types.MergePatchType, patch, patchOptions)
		if patchErr == nil {
			patched = result
		}
		if !apierrors.IsConflict(patchErr) && !apierrors.IsNotFound(patchErr) {
			return patchErr
		}

		// Read the object again for the retry. This also verifies a NotFound, because a webhook can
		// reject a patch with any status code.
		obj, err = client.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return cmp.Or(err, patchErr)
	})
	if err == nil || ctx.Err() != nil {
		return patched, context.Cause(ctx) // nil unless ctx has ended
	}

	p.failures = append(p.failures, fmt.Sprintf("%s %s: %v", resource.GroupResource(), path.Join(namespace, name), err))
	if len(p.failures) >= mostFailures {
		return nil, errGaveUp
	}
	return nil, nil
}

// outcome returns the result of a pass that ended with err. If any objects failed, it returns an
// error that lists them instead.
func (p *pass) outcome(err error) error {
	if len(p.failures) == 0 {
		return err
	}

	lines := p.failures
	if errors.Is(err, errGaveUp) {
		lines = append(lines, "and possibly more")
	}
	return fmt.Errorf("%w:\n  %s\nKeep the old versions for now. Fix the cause, and run the command again",
		errNotWritten, strings.Join(lines, "\n  "))
}
