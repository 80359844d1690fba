// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/finalizers"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/internal/reads"
)

// firstPage is how many users a share lists at first. After a restart, that is usually enough to
// find one that may still rely on the finalizer.
const firstPage = 20

// A share is the finalizer that a group of users has in common on one used object.
type share struct {
	client client.Client
	group  names.UserGroup
	used   client.Object
	kind   schema.GroupVersionKind // the kind of used

	// onUnknown is told about a user that keeps the finalizer in place only because this process has
	// not reconciled it. It may be nil.
	onUnknown func(user client.ObjectKey)
}

func (s share) id() finalizers.Share {
	return finalizers.Share{
		Kind:      s.kind.GroupKind(),
		Namespace: s.used.GetNamespace(),
		Name:      s.used.GetName(),
		UID:       s.used.GetUID(),
		Finalizer: s.group.Finalizer(),
	}
}

// release removes the finalizer unless a user may still rely on it. If this process knows of such a
// user, release sends no request, unless verify asks it to check that the user still exists.
func (s share) release(ctx context.Context, verify bool) error {
	id := s.id()
	if !controllerutil.ContainsFinalizer(s.used, id.Finalizer) {
		return nil
	}

	unlock, err := inUse.Claims.Lock(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()

	if !verify && inUse.Claims.HasSharers(id) {
		return nil
	}
	isNeeded, isComplete, err := s.search(ctx, firstPage)
	if err == nil && !isNeeded && !isComplete {
		isNeeded, _, err = s.search(ctx, 0)
	}
	if err != nil {
		return fmt.Errorf("look for other users of %s %s: %w", s.kind.Kind, id.Name, err)
	}
	if isNeeded {
		return nil
	}

	s.used.GetObjectKind().SetGroupVersionKind(s.kind)
	if err := client.RemoveFinalizer(ctx, quietClient{s.client}, nil, s.used, id.Finalizer); err != nil {
		return fmt.Errorf("remove a finalizer from %s %s: %w", s.kind.Kind, id.Name, err)
	}
	return nil
}

// search lists up to limit users, or all if limit is zero, and reports whether one of them may rely
// on the finalizer. It bypasses the cache, which may lag or hide some users.
func (s share) search(ctx context.Context, limit int64) (isNeeded, isComplete bool, err error) {
	var request reads.Live
	users := live.MetadataList(s.group.Kind)
	err = s.client.List(request.Into(ctx), users, client.InNamespace(s.group.Namespace), client.Limit(limit))
	if client.IgnoreNotFound(err) != nil { // without its CRD, there are no users
		return false, false, err
	}

	for i := range users.Items {
		if isNeeded, err := s.mayRely(ctx, &users.Items[i]); isNeeded || err != nil {
			return isNeeded, false, err
		}
	}
	return false, users.Continue == "" && len(users.Items) < firstPage, nil
}

// mayRely reports whether user may rely on the finalizer.
func (s share) mayRely(ctx context.Context, user client.Object) (bool, error) {
	key := client.ObjectKeyFromObject(user)
	named := names.UsedBy(s.group.Kind.GroupKind(), key, s.group.Purpose)
	id := finalizers.Hold{User: user.GetUID(), Finalizer: named, Kind: s.kind.GroupKind()}
	if inUse.Current(id, user.GetGeneration(), s.used) == finalizers.UsesOther {
		return false, nil // this also covers a user that has turned to another namespace
	}

	sharing := inUse.Claims.Sharing(id, s.id())
	switch {
	case sharing == finalizers.UsesThis:
		// A user that has lost its own finalizer, as with kubectl replace, is about to get it back.
		return user.GetDeletionTimestamp() == nil || s.hasOwnFinalizer(user), nil
	case sharing == finalizers.UsesOther || !s.hasOwnFinalizer(user) || controllerutil.ContainsFinalizer(s.used, named):
		return false, nil
	case user.GetDeletionTimestamp() != nil:
		// The user may be unknown only because it has finished its cleanup since the list.
		latest := live.Blank(user, s.group.Kind, key)
		if err := live.Get(ctx, s.client, latest); err != nil || !s.hasOwnFinalizer(latest) {
			return false, client.IgnoreNotFound(err)
		}
	}

	if s.onUnknown != nil {
		s.onUnknown(key)
	}
	return true, nil
}

// hasOwnFinalizer reports whether user has the finalizer whose cleanup needs the used object.
func (s share) hasOwnFinalizer(user client.Object) bool {
	return slices.ContainsFunc(user.GetFinalizers(), func(name string) bool { return names.ShortHash(name) == s.group.Purpose })
}
