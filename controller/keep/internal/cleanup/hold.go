// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/conditions"
	"github.com/wherry-dev/wherry/controller/keep/internal/finalizers"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/internal/reads"
)

// maxNamed is how many users of an object get a finalizer of their own. Such a finalizer can be
// removed without a search for other users, but costs two writes to the object.
const maxNamed = 5

// A hold implements one FinalizerUsing call. It manages the finalizer that keeps one object (used)
// from being deleted while the cleanup of another (user) still depends on it.
type hold struct {
	client client.Client
	user   client.Object           // the object being reconciled, such as a Database
	name   string                  // the user's own finalizer
	group  names.UserGroup         // those with whom the user can share a finalizer
	used   client.Object           // the object that its clean-up needs, such as a Secret
	kind   schema.GroupVersionKind // the kind of used
	id     finalizers.Hold
}

func newHold(c client.Client, user client.Object, name string, used client.Object) (*hold, error) {
	userKind, err := c.GroupVersionKindFor(user)
	if err != nil {
		return nil, err
	}
	kind, err := c.GroupVersionKindFor(used)
	if err != nil {
		return nil, err
	}

	group := names.UserGroup{Kind: userKind, Namespace: user.GetNamespace(), Purpose: names.ShortHash(name)}
	finalizer := names.UsedBy(userKind.GroupKind(), client.ObjectKeyFromObject(user), group.Purpose)
	id := finalizers.Hold{User: user.GetUID(), Finalizer: finalizer, Kind: kind.GroupKind()}
	return &hold{client: c, user: user, name: name, group: group, used: used, kind: kind, id: id}, nil
}

// take reads the used object into h.used and makes sure that a finalizer protects it. It returns
// Waiting if the object is missing, or is terminating without such a finalizer.
func (h *hold) take(ctx context.Context) error {
	action, err := h.inspect(ctx)
	if err != nil {
		return err
	}

	err = running.For(ctx, h.user).Finalizers.AddUse(h.id, client.ObjectKeyFromObject(h.used))
	if err == nil && action == finalizers.Move {
		err = h.move(ctx)
	}
	if err != nil {
		return err
	}

	h.claimUsed(true)
	inUse.Note(h.id, h.user.GetGeneration(), h.used)
	return nil
}

// inspect reads the used object into h.used, and decides about its finalizer. It returns an error if
// the object cannot be used.
func (h *hold) inspect(ctx context.Context) (finalizers.Action, error) {
	kind, key := h.kind.Kind, client.ObjectKeyFromObject(h.used)
	if !isValidName(key.Name) {
		h.claimNothingIfUnknown(false)
		if key.Name == "" {
			return finalizers.Wait, outcome.Stalled(names.ReasonMissing(kind), "the name of the %s is empty", kind)
		}
		return finalizers.Wait, outcome.Stalled(names.ReasonMissing(kind), "%q is not a valid %s name", key.Name, kind)
	}

	err := h.client.Get(ctx, key, h.used)
	if client.IgnoreNotFound(err) != nil {
		return finalizers.Wait, err
	}

	claim, _ := h.claim()
	state := finalizers.Used{
		Exists:       err == nil,
		Deleting:     h.used.GetDeletionTimestamp() != nil,
		HasFinalizer: h.hasNamed(h.used),
		Earlier:      inUse.Last(h.id, h.used),
		HasShared:    h.hasShared(h.used),
		Sharing:      inUse.Claims.Sharing(h.id, h.shareOf(h.used).id()),
		Settled:      claim.Settled,
	}
	action := state.OnReconcile()
	if action == finalizers.Wait {
		h.claimNothingIfUnknown(false)
		return action, h.errUnusable(state.Exists)
	}
	return action, nil
}

// errUnusable returns the Waiting error for a used object that is missing or terminating.
func (h *hold) errUnusable(exists bool) error {
	kind := h.kind.Kind
	if exists {
		return outcome.WaitingFor(h.used, names.ReasonMissing(kind), "%s %s is being deleted", kind, h.used.GetName())
	}
	return outcome.WaitingFor(h.used, names.ReasonMissing(kind), "%s %s does not exist", kind, h.used.GetName())
}

// move releases any other object of the same kind in the namespace, and then protects h.used.
func (h *hold) move(ctx context.Context) error {
	// Release the previous objects first. Once the new object has the finalizer, later reconciles stop
	// looking for them, so a failure in between would leave them stuck.
	others, err := h.findOthers(ctx)
	if err != nil {
		return err
	}

	// Stop treating the previous object as in use, because a write below may take effect even if it
	// returns an error.
	inUse.Forget(h.id)
	h.claimUsed(false)
	if err := h.release(ctx, others); err != nil {
		return err
	}
	return h.join(ctx)
}

// join makes sure that h.used has either the user's own finalizer or the shared one.
func (h *hold) join(ctx context.Context) error {
	// A user that relies on the shared finalizer writes nothing, so no conflict would stop another
	// user from removing it at the same time. The lock and the live read rule that out.
	unlock, err := inUse.Claims.Lock(ctx, h.shareOf(h.used).id())
	if err != nil {
		return err
	}
	defer unlock()

	err = live.Get(ctx, h.client, h.used)
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	isHeld := h.hasNamed(h.used) || h.hasShared(h.used)
	isVanishing := !isHeld && h.used.GetDeletionTimestamp() != nil
	if err != nil || isVanishing {
		return h.errUnusable(err == nil)
	}

	if !isHeld {
		finalizer := h.id.Finalizer
		if countUsedBy(h.used) >= maxNamed {
			finalizer = h.group.Finalizer()
		}
		if err := client.AddFinalizer(ctx, quietClient{h.client}, nil, h.used, finalizer); err != nil {
			return fmt.Errorf("add a finalizer to %s %s: %w", h.kind.Kind, h.used.GetName(), err)
		}
	}
	h.claimUsed(true)
	return nil
}

// findOthers returns the objects other than h.used that the user may hold, in the same namespace.
// It lists them only if it has to, because one list for each user would cost quadratic time.
func (h *hold) findOthers(ctx context.Context) ([]client.Object, error) {
	claim, isKnown := h.claim()
	switch {
	case claim.Settled && (claim.Share.Name == "" || claim.Share.Name == h.used.GetName()):
		return nil, nil
	case claim.Settled:
		key := client.ObjectKey{Namespace: claim.Share.Namespace, Name: claim.Share.Name}
		earlier := live.Blank(live.Metadata(h.kind), h.kind, key)
		if err := live.Get(ctx, h.client, earlier); err != nil {
			return nil, client.IgnoreNotFound(err)
		}
		return []client.Object{earlier}, nil
	case !isKnown && h.hasShared(h.used) && isReadyAsItIs(h.user):
		return nil, nil // the operator has restarted, but the user has not changed in the meantime
	}
	return h.listOthers(ctx)
}

// isReadyAsItIs reports whether a reconcile has succeeded for obj's current generation.
func isReadyAsItIs(obj client.Object) bool {
	ready := meta.FindStatusCondition(*conditions.Of(obj), names.Ready)
	return ready != nil && ready.Status == metav1.ConditionTrue && ready.ObservedGeneration == obj.GetGeneration()
}

// listOthers returns the objects other than h.used that have the user's finalizer or the shared
// one, in the same namespace.
func (h *hold) listOthers(ctx context.Context) (others []client.Object, err error) {
	all := live.MetadataList(h.kind)
	if err := h.client.List(ctx, all, client.InNamespace(h.used.GetNamespace())); err != nil {
		return nil, fmt.Errorf("look for a %s that was used earlier: %w", h.kind.Kind, err)
	}

	for i := range all.Items {
		if item := &all.Items[i]; item.Name != h.used.GetName() && (h.hasNamed(item) || h.hasShared(item)) {
			item.SetGroupVersionKind(h.kind)
			others = append(others, item)
		}
	}
	return others, nil
}

// release removes the user's finalizer from objects, and also the shared one if nobody relies on it.
func (h *hold) release(ctx context.Context, objects []client.Object) error {
	for _, obj := range objects {
		if err := client.RemoveFinalizer(ctx, quietClient{h.client}, nil, obj, h.id.Finalizer); err != nil {
			return fmt.Errorf("remove a finalizer from %s %s: %w", h.kind.Kind, obj.GetName(), err)
		}
		if err := h.shareOf(obj).release(ctx, false); err != nil {
			return err
		}
	}
	return nil
}

func (h *hold) hasNamed(obj client.Object) bool {
	return controllerutil.ContainsFinalizer(obj, h.id.Finalizer)
}

func (h *hold) hasShared(obj client.Object) bool {
	return controllerutil.ContainsFinalizer(obj, h.group.Finalizer())
}

func (h *hold) shareOf(obj client.Object) share {
	return share{client: h.client, group: h.group, used: obj, kind: h.kind}
}

// claim returns what this process knows the user to hold in the namespace of h.used.
func (h *hold) claim() (claim finalizers.Claim, isKnown bool) {
	return inUse.Claims.Get(h.id, h.used.GetNamespace())
}

// claimUsed records that the user holds h.used. settled says that it holds nothing else.
// A user without its own finalizer there counts as a sharer, because h.used may be stale.
func (h *hold) claimUsed(settled bool) {
	inUse.Claims.Set(h.id, h.used.GetNamespace(), finalizers.Claim{
		Share:   h.shareOf(h.used).id(),
		Shared:  !h.hasNamed(h.used),
		Settled: settled,
	})
}

// claimNothingIfUnknown records that the user relies on no shared finalizer, unless something else
// is known. An unknown user would keep the shared finalizers of all Secrets in place.
func (h *hold) claimNothingIfUnknown(settled bool) {
	if _, isKnown := h.claim(); !isKnown {
		inUse.Claims.Set(h.id, h.used.GetNamespace(), finalizers.Claim{Settled: settled})
	}
}

// isValidName reports whether name can be used in the URL of a request.
func isValidName(name string) bool { return name != "" && len(rest.IsValidPathSegmentName(name)) == 0 }

// countUsedBy returns how many of obj's finalizers were made by names.UsedBy.
func countUsedBy(obj client.Object) (count int) {
	for _, finalizer := range obj.GetFinalizers() {
		if names.IsUsedBy(finalizer) {
			count++
		}
	}
	return count
}

// A quietClient changes the finalizers of a used object without making TrackReads reconcile all its
// users. Use it only with client.AddFinalizer and client.RemoveFinalizer, whose patches change nothing
// else, and apply only to the version of the object that they are given.
type quietClient struct{ client.Client }

func (c quietClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	written := ""
	end := reads.BeginQuietWrite(ctx, obj.GetUID(), obj.GetResourceVersion())
	defer func() { end(written) }()

	err := c.Client.Patch(ctx, obj, patch, opts...)
	if err == nil {
		written = obj.GetResourceVersion()
	}
	return err
}
