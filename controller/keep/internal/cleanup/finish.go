// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/controller/keep/internal/finalizers"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/internal/denial"
)

// finish reads the used object, runs the cleanup, and then releases all objects that the user holds.
// If there is no object to use, it returns Stalled, unless the cleanup is not needed.
func (h *hold) finish(ctx context.Context, work Work) error {
	inUse.Forget(h.id)
	found, others, err := h.readForCleanUp(ctx)
	if err != nil {
		return err
	}

	calls := &running.For(ctx, h.user).Finalizers
	earlier := calls.Unread.Load()
	ending := finalizers.Ending{
		CleanedUp:    h.isRecordedAsCleanedUp() || inUse.Cleanups.Of(h.id) == finalizers.Succeeded,
		Exists:       found,
		EarlierLacks: earlier != nil,
		Needed:       work.isNeeded(),
	}
	switch ending.OnFinish() {
	case finalizers.CleanUp:
		if err := h.cleanUpAndRecord(ctx, work); err != nil {
			return err
		}
	case finalizers.Wait:
		if found {
			return h.errEarlierMissing(earlier, work)
		}
		if work.isOpaque() {
			calls.Unread.CompareAndSwap(nil, h.missing()) // in case the reconciler carries on despite the error
		}
		return outcome.Stalled(names.ReasonMissing(h.kind.Kind), "the cleanup cannot run, because %s does not exist; create it again, or %s",
			h.missing(), h.howToGiveUp(work))
	case finalizers.Skip:
		log.FromContext(ctx).Info("Skipped the clean-up, because what it uses does not exist",
			"kind", h.kind.Kind, "used", h.used.GetName())
	}

	if found {
		others = append(others, h.used)
	}
	// Give up the claim before looking for other users, so that two users that leave together don't
	// each leave the shared finalizer to the other.
	inUse.Claims.Set(h.id, h.used.GetNamespace(), finalizers.Claim{})
	return h.release(ctx, others)
}

// readForCleanUp fills h.used with the object that the cleanup should use, if there is one. It also
// returns the other objects that the user may hold.
func (h *hold) readForCleanUp(ctx context.Context) (found bool, others []client.Object, err error) {
	claim, isKnown := h.claim()
	found, err = h.read(ctx, h.used.GetName())
	switch {
	case err != nil:
		return false, nil, err
	case found && !isKnown && h.hasNamed(h.used):
		// The object got this finalizer only after all others had lost it.
	case found:
		others, err = h.findOthers(ctx)
	default:
		others, err = h.listOthers(ctx)
	}
	if err != nil {
		return false, nil, err
	}

	if found {
		h.claimUsed(len(others) == 0)
		return true, others, nil
	}

	// The user now names a Secret that does not exist, so fall back to the one that it named before.
	// Of those with its finalizer, that is usually the oldest, and the rest are copies. A shared
	// finalizer alone is no evidence, because that Secret may belong to another account.
	h.claimNothingIfUnknown(false)
	earlier := slices.DeleteFunc(slices.Clone(others), func(obj client.Object) bool {
		return !h.hasNamed(obj) && obj.GetName() != claim.Share.Name
	})
	if len(earlier) == 0 {
		return false, others, nil
	}

	original := slices.MinFunc(earlier, byAge)
	log.FromContext(ctx).Info("The clean-up uses the oldest object with its finalizer, because the named one does not exist",
		"kind", h.kind.Kind, "missing", h.used.GetName(), "used", original.GetName())
	found, err = h.read(ctx, original.GetName())
	return found, slices.DeleteFunc(others, func(obj client.Object) bool { return obj == original }), err
}

// errEarlierMissing returns the error for a cleanup that may also need the used object of an earlier
// call, which is missing.
func (h *hold) errEarlierMissing(earlier *finalizers.Missing, work Work) error {
	command := h.target().Annotate(names.CleanedUpAnnotation(earlier.Finalizer), names.CleanedUpValue(h.user.GetUID()))
	return outcome.Stalled(names.ReasonMissing(earlier.Kind), "the cleanup for %s waits, because %s does not exist; create it again; "+
		"or, if only the cleanup for %s needs it, run: %s; or %s",
		h.name, earlier, earlier.Finalizer, command, h.howToGiveUp(work))
}

func (h *hold) missing() *finalizers.Missing {
	return &finalizers.Missing{Finalizer: h.name, Kind: h.kind.Kind, Name: h.used.GetName()}
}

func (h *hold) target() names.Target {
	return names.Target{Kind: h.group.Kind.GroupKind(), Key: client.ObjectKeyFromObject(h.user)}
}

// howToGiveUp returns the end of a status message, which tells a person how to skip the cleanup.
func (h *hold) howToGiveUp(work Work) string {
	if !work.isOpaque() {
		return work.HowToGiveUp()
	}

	// Unlike an annotation, this also works if a policy denies ours, or if a parent overwrites them.
	command := h.target().RemoveFinalizer(slices.Index(h.user.GetFinalizers(), h.name), h.name)
	return "leave behind all that it would delete by removing the finalizer: " + command
}

// cleanUpAndRecord runs the cleanup. If a missing used object would block the deletion, it also
// records the success, because that object may disappear before the user's own finalizer is removed.
func (h *hold) cleanUpAndRecord(ctx context.Context, work Work) error {
	// Ask beforehand too, because the cleanup can change a condition without storing it.
	wasNeeded := work.isNeeded()
	if err := work.Run(); err != nil {
		return err
	}
	if !wasNeeded && !work.isNeeded() {
		return nil
	}

	// If the user has vanished in the meantime, the used object must still be released.
	key, value := names.CleanedUpAnnotation(h.name), names.CleanedUpValue(h.user.GetUID())
	err := denial.IgnoreGone(live.Annotate(ctx, h.client, h.user, key, value))
	if live.IsDenied(err) {
		log.FromContext(ctx).Info("An annotation was denied, so the end of the clean-up is recorded only in memory", "cause", err.Error())
		err = nil
	}
	if err == nil {
		inUse.Cleanups.NoteSuccess(h.id)
	}
	return err
}

func (h *hold) isRecordedAsCleanedUp() bool {
	return h.user.GetAnnotations()[names.CleanedUpAnnotation(h.name)] == names.CleanedUpValue(h.user.GetUID())
}

// read fills h.used with the object of the given name. It bypasses the cache, because a stale
// NotFound would skip the clean-up.
func (h *hold) read(ctx context.Context, name string) (found bool, err error) {
	if !isValidName(name) {
		return false, nil
	}
	h.used.SetName(name)
	err = live.Get(ctx, h.client, h.used)
	return err == nil, client.IgnoreNotFound(err)
}

// track makes a controller with TrackReads reconcile the user again when h.used changes, as when
// someone corrects a token. TrackReads ignores the reads of finish, because they bypass the cache.
func (h *hold) track(ctx context.Context) {
	if key := client.ObjectKeyFromObject(h.used); isValidName(key.Name) {
		_ = h.client.Get(ctx, key, live.Blank(h.used, h.kind, key)) // the cleanup is retried in any case
	}
}

// readForLaterCalls fills in h.used although the user does not have this finalizer, because the
// cleanup for another finalizer may need it. If h.used cannot be read, that cleanup waits, unless this
// one has succeeded: a nested cleanup would then have succeeded too.
func (h *hold) readForLaterCalls(ctx context.Context, work Work) error {
	if isValidName(h.used.GetName()) {
		// The operator's role may have been deleted with the namespace.
		err := h.client.Get(ctx, client.ObjectKeyFromObject(h.used), h.used)
		if !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
			return err
		}
	}

	hasSucceeded := h.isRecordedAsCleanedUp() || inUse.Cleanups.Of(h.id) != finalizers.Unfinished
	if work.isOpaque() && !hasSucceeded {
		running.For(ctx, h.user).Finalizers.Unread.CompareAndSwap(nil, h.missing())
	}
	return nil
}

// byAge orders objects from oldest to newest.
func byAge(a, b client.Object) int {
	return a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time)
}
