// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/reads"
)

// impossibleVersion makes an apply fail if its object exists: the server compares versions only then.
const impossibleVersion = "9223372036854775807"

var errNotCached = errors.New("the child exists, but the cache does not show it, so it could not be pruned: " +
	"if this lasts, make the child match the cache's selector, or add its kind to DisableFor")

// apply creates or changes a child. It trusts what the client reads, which may be cached, until the server contradicts it.
func (s *set) apply(ctx context.Context, ch *child) error {
	cached, err := s.read(ctx, ch)
	if err != nil {
		return err
	}
	if cached == nil || !s.needsTakeOver(cached) {
		err := s.write(ctx, ch, cached, reads.IsWatched(ctx, ch.kind))
		if !contradictsRead(err) {
			return err
		}
	}
	live := ch.blank()
	if err := readLive(ctx, s.client, live); apierrors.IsNotFound(err) {
		return s.write(ctx, ch, nil, false)
	} else if err != nil {
		return fmt.Errorf("ask the server who controls the object: %w", err)
	}
	if s.needsTakeOver(live) {
		if err := s.takeOver(ctx, live); err != nil {
			return err
		}
	}
	if err := s.write(ctx, ch, live, false); err != nil || cached != nil {
		return err
	}
	// The cache was behind, or its selector hides the child. The apply may have added the labels that it lacked.
	if cached, err = s.read(ctx, ch); err == nil && cached == nil {
		return errNotCached
	}
	return err
}

// write applies a child if current, which is nil for a free name, allows it. The server refuses the request if current
// is not the object that has the name.
func (s *set) write(ctx context.Context, ch *child, current client.Object, maySkip bool) error {
	var uid types.UID
	var version string
	switch deleting := s.owner.GetDeletionTimestamp() != nil; {
	case current == nil && deleting:
		return Waiting("Deleting", "the child is not created, because its owner is being deleted")
	case current == nil:
		version, maySkip = impossibleVersion, false // if the client remembered this body, it would send the next apply too
	case !s.controls(current):
		return s.nameTaken(current)
	case deleting:
		uid, version = current.GetUID(), current.GetResourceVersion() // the garbage collector may be orphaning the child
	default:
		uid = current.GetUID()
	}
	ch.intent.SetUID(uid)
	ch.intent.SetResourceVersion(version)
	err := s.client.Patch(ctx, ch.object, applyPatch(ch.intent.Object),
		client.FieldOwner(s.fieldOwner), client.ForceOwnership, client.SkipUnchanged(maySkip))
	switch {
	case !apierrors.IsInvalid(err) || contradictsRead(err):
		return err
	case s.owner.GetUID() == "" && current == nil:
		return Stalled("Refused", "%w (the owner has no UID: read it from the server first)", err)
	case current == nil:
		return Stalled("Refused", "%w", err)
	}
	return Stalled("Refused", "%w (if a field is immutable, undo the change, or delete the child to have it created again; "+
		"if you have not set the field, remove it with a patch)", err)
}

// nameTaken returns the error for an object that has the name of a child, but another controller or none.
func (s *set) nameTaken(other client.Object) error {
	ref := metav1.GetControllerOfNoCopy(other)
	switch {
	case other.GetDeletionTimestamp() != nil:
		return errors.New("another object with this name is still being deleted")
	case ref == nil:
		return Stalled("NameTaken", "the object exists and is not controlled by %s %s: delete it, or use another name",
			s.ownerKind.Kind, s.owner.GetName())
	case s.namesOwner(ref):
		return fmt.Errorf("the object belongs to an earlier %s with the same name: wait for the garbage collector, or delete it", ref.Kind)
	}
	return Stalled("NameTaken", "the object exists and is controlled by %s %s: use another name", ref.Kind, ref.Name)
}

// contradictsRead reports whether an apply has failed because the object is not the one that was read.
func contradictsRead(err error) bool {
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok && status.ErrStatus.Details != nil {
		for _, cause := range status.ErrStatus.Details.Causes {
			if cause.Field == "metadata.uid" {
				return true
			}
		}
	}
	return apierrors.IsConflict(err)
}

// read returns the object that the client shows under a child's name, or nil.
func (s *set) read(ctx context.Context, ch *child) (client.Object, error) {
	obj := ch.blank()
	err := s.client.Get(ctx, ch.key, obj)
	switch {
	case err == nil:
		return obj, nil
	case apierrors.IsNotFound(err) && !meta.IsNoMatchError(err):
		return nil, nil
	}
	return nil, err
}

func (ch *child) isBeingDeleted() bool { return ch.object.GetDeletionTimestamp() != nil }

func (ch *child) blank() client.Object {
	return blank(ch.object, ch.intent.GroupVersionKind(), ch.key)
}

// blank returns an object with the Go type of like that has only a kind and a name.
func blank(like client.Object, kind schema.GroupVersionKind, key client.ObjectKey) client.Object {
	obj := reflect.New(reflect.TypeOf(like).Elem()).Interface().(client.Object)
	obj.GetObjectKind().SetGroupVersionKind(kind)
	obj.SetNamespace(key.Namespace)
	obj.SetName(key.Name)
	return obj
}

// applyPatch is a server-side apply. Unlike a client.RawPatch, it can be skipped.
type applyPatch tree

func (applyPatch) Type() types.PatchType { return types.ApplyPatchType }

func (p applyPatch) Data(client.Object) ([]byte, error) { return json.Marshal(p) }
