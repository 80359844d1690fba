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
	// mostFailures ends a pass early: if a webhook is down, each further object would wait for it too.
	mostFailures = 10
)

var (
	patchOptions = metav1.PatchOptions{FieldManager: fieldManager}
	errGaveUp    = errors.New("too many failures")
)

// changes are what a patch sets in the metadata of an object.
type changes struct {
	ResourceVersion string                      `json:"resourceVersion,omitempty"`
	ManagedFields   []metav1.ManagedFieldsEntry `json:"managedFields,omitempty"`
	OwnerReferences []metav1.OwnerReference     `json:"ownerReferences,omitempty"`
}

// A pass patches objects, and notes those that fail.
type pass struct {
	*migration
	// edit returns the changes of an object, and whether it is to be written.
	edit     func(*metav1.PartialObjectMetadata) (changes, bool)
	written  int
	failures []string
}

// rewriteObjects stores each object of the CRD again, with managed fields of the storage version. If they are all stored already, it
// writes only those with old managed fields.
func (m *migration) rewriteObjects(ctx context.Context, stored bool) error {
	p := &pass{migration: m, edit: func(obj *metav1.PartialObjectMetadata) (changes, bool) {
		if !slices.ContainsFunc(obj.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return m.crd.namesOld(e.APIVersion) }) {
			return changes{}, !stored // needs no resourceVersion: the server applies it to the newest state
		}
		return changes{ResourceVersion: obj.ResourceVersion, ManagedFields: m.crd.moveManagedFields(obj.ManagedFields)}, true
	}}
	resource := m.crd.resource(m.crd.storageVersion())
	patch := func(obj *metav1.PartialObjectMetadata) error { return p.patch(ctx, resource, obj) }
	err := m.eachObject(ctx, resource, patch)
	// One object that cannot be converted fails a whole list, without its name. The list of its own version has it.
	for _, version := range m.crd.servedVersions() {
		if err != nil && len(p.failures) == 0 && version != resource.Version {
			_ = m.eachObject(ctx, m.crd.resource(version), patch) // only to find failures; err stays
		}
	}
	if err := p.outcome(err); err != nil {
		return err
	}
	if stored {
		m.say("Objects whose managed fields named an old version: %d.", p.written)
	} else {
		m.say("Objects rewritten: %d.", p.written)
	}
	return nil
}

// moveManagedFields returns the entries with the storage version in place of old ones, so that each manager keeps its fields.
func (d *definition) moveManagedFields(entries []metav1.ManagedFieldsEntry) (moved []metav1.ManagedFieldsEntry) {
	for _, e := range entries {
		if d.namesOld(e.APIVersion) {
			e.APIVersion = d.storageAPIVersion()
		}
		// A manager has an entry for each version in which it has updated. Of two equal ones, the server would keep one.
		twin := slices.IndexFunc(moved, func(other metav1.ManagedFieldsEntry) bool {
			return other.Manager == e.Manager && other.Operation == e.Operation && other.Subresource == e.Subresource && other.APIVersion == e.APIVersion
		})
		if twin < 0 {
			moved = append(moved, e)
		} else if union, err := fieldSet(moved[twin]).Union(fieldSet(e)).ToJSON(); err == nil {
			moved[twin].FieldsV1 = metav1.NewFieldsV1(string(union))
		}
	}
	return moved
}

func fieldSet(e metav1.ManagedFieldsEntry) *fieldpath.Set {
	set := fieldpath.NewSet()
	if e.FieldsV1 != nil {
		_ = set.FromJSON(bytes.NewReader(e.FieldsV1.GetRawBytes())) // the server wrote it with the same library
	}
	return set
}

// eachObject calls visit with the objects of a resource in all namespaces, page by page.
func (m *migration) eachObject(ctx context.Context, resource schema.GroupVersionResource, visit func(*metav1.PartialObjectMetadata) error) error {
	options, seen := metav1.ListOptions{Limit: pageSize}, 0
	for {
		page, err := m.metadata.Resource(resource).List(ctx, options)
		// If a list has expired, the server offers the rest from a newer state. What was written since is in the storage version.
		if status, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsResourceExpired(err) && status.ErrStatus.Continue != "" {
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
		if options.Continue = page.Continue; page.Continue == "" {
			return nil
		}
	}
}

// patch writes the changes of one object, unless it is deleted. It returns an error only if the pass is to end.
func (p *pass) patch(ctx context.Context, resource schema.GroupVersionResource, obj *metav1.PartialObjectMetadata) error {
	client, namespace, name := p.metadata.Resource(resource).Namespace(obj.Namespace), obj.Namespace, obj.Name
	backoff := retry.DefaultRetry
	backoff.Steps = 20 // an operator writes a status several times in a row
	err := retry.RetryOnConflict(backoff, func() error {
		edited, needed := p.edit(obj)
		if !needed {
			return nil
		}
		patch, err := json.Marshal(map[string]changes{"metadata": edited})
		if err != nil {
			return err
		}
		_, refused := client.Patch(ctx, name, types.MergePatchType, patch, patchOptions)
		if refused == nil {
			p.written++
		}
		if !apierrors.IsConflict(refused) && !apierrors.IsNotFound(refused) {
			return refused
		}
		// A webhook can refuse with any code, so only a read shows that the object is gone.
		if obj, err = client.Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			return nil
		}
		return cmp.Or(err, refused)
	})
	if err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	p.failures = append(p.failures, fmt.Sprintf("%s %s: %v", resource.GroupResource(), path.Join(namespace, name), err))
	if len(p.failures) >= mostFailures {
		return errGaveUp
	}
	return nil
}

// outcome returns an error that names the objects that have failed, or else err, with which the pass ended.
func (p *pass) outcome(err error) error {
	if len(p.failures) == 0 {
		return err
	}
	lines := p.failures
	if errors.Is(err, errGaveUp) {
		lines = append(lines, "and maybe more")
	}
	return fmt.Errorf("these objects could not be written:\n  %s\nKeep the old versions for now. Correct the cause, and run the command again", strings.Join(lines, "\n  "))
}
