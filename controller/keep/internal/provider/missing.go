// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/internal/creation"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// This file has the errors that say why a lookup has found nothing, and what happens next.

// providerPoll is the interval between lookups while waiting for the provider, which sends no
// events.
const providerPoll = 10 * time.Second

var (
	errCreating = outcome.Polling(providerPoll, names.ReasonCreating, "the provider does not show the result of the creation yet")
	errDeleting = outcome.Polling(providerPoll, names.ReasonDeleting, "the provider has not finished the deletion")
)

// errNotVisibleYet returns the Waiting error for a resource that lookups may not show yet.
func (e External[T]) errNotVisibleYet(record resourceRecord) error {
	condition := record.condition()
	switch creation.StateOf(condition, e.CreateWait, time.Now()) {
	case creation.NewNotDeleted, creation.NotDeleted:
		// Most likely the resource is gone, so don't delay the deletion for longer than necessary.
		return outcome.Polling(min(e.restOfWait(condition), providerPoll), names.ReasonDeleting,
			"the provider does not show the resource, but has confirmed no deletion, and a lookup can miss a resource that is this new")
	case creation.New, creation.Seen: // CreateWait may have ended since the decision to wait
		return outcome.Polling(providerPoll, names.ReasonCreating, "the provider has shown the resource, but no longer does; "+
			"a lookup can miss a resource that is this new, so it counts as gone only at %s", e.endOfWaitText(condition))
	}
	if condition.Reason == creation.ReasonAccepted { // it is never repeated
		return errCreating
	}

	err := errCreating
	if cause := condition.Message; cause != "" { // the create call has failed
		err = fmt.Errorf("%w; %s", err, cause)
	}
	return fmt.Errorf("%w; it counts as failed only at %s", err, e.endOfWaitText(condition))
}

// errRejected repeats the error of a creation that a person must correct, until it may be sent again.
func (e External[T]) errRejected(record resourceRecord) error {
	condition := record.condition()
	return outcome.Stalled(condition.Reason, "%s; the creation is not tried again before %s, even if the spec changes",
		condition.Message, e.endOfWaitText(condition))
}

// restOfWait returns the time until CreateWait ends, which is always positive.
func (e External[T]) restOfWait(condition *metav1.Condition) time.Duration {
	return max(time.Until(creation.EndOfWait(condition, e.CreateWait)), time.Millisecond)
}

// endOfWaitText returns the end of CreateWait for a message, which is the same in each reconcile.
func (e External[T]) endOfWaitText(condition *metav1.Condition) string {
	return creation.EndOfWait(condition, e.CreateWait).UTC().Format(time.RFC3339)
}

func errLost(record resourceRecord) error {
	return outcome.Stalled(names.ReasonLost, "the provider no longer shows what it created; "+
		"if the credentials or the name have changed, change them back; otherwise restore it there, or %s", record.howToGiveUp())
}

func errMoved(record resourceRecord) error {
	return outcome.Stalled(names.ReasonLost, "the provider does not show the resource, "+
		"but the account, the address or the name may have changed since it last did; change them back, or %s", record.howToGiveUp())
}

func errNotShown(record resourceRecord) error {
	return outcome.Stalled(names.ReasonNotShown, "the provider has accepted the creation, but no lookup shows its result; "+
		"check whether it has changed the name; if nothing exists there, %s", record.howToGiveUp())
}

func errCopied(record resourceRecord) error {
	return outcome.Stalled(names.ReasonCopied, "this object is a copy of one with another name or namespace, "+
		"and cannot find that object's resource; to get the resource back, restore the object under its old name; "+
		"to get a new, empty one, run: %s", record.forgetCommand())
}

var errUndeclared = outcome.Stalled(names.ReasonNotConfigured, "keep.External creates nothing until the operator sets Place or NoPlace, "+
	"and Cluster or NoCluster; without Place a deletion can leak the resource, and without Cluster a restore drill can delete it")
