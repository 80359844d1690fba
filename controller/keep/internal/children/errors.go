// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// This file builds errors about a child. keep.Status translates them into the owner's conditions: a
// conflict leaves the conditions unchanged, while a Stalled error asks a person to intervene.

// errSkipped ends the apply of a child that the guard does not allow. The guard reports the cause.
var errSkipped = errors.New("the child is held back")

// conflict returns the error for a child that someone changed between two requests.
func conflict(id ownership.ID) error {
	return conflictBecause(id, errors.New("the object has been modified"))
}

// conflictBecause is like conflict, but uses cause as the explanation in the message.
func conflictBecause(id ownership.ID, cause error) error {
	return apierrors.NewConflict(schema.GroupResource{Group: id.Kind.Group, Resource: id.Kind.Kind}, id.Key.Name, cause)
}

// refused returns a Stalled error with the reason Refused, for a child that cannot be applied.
func refused(format string, args ...any) error {
	return outcome.Stalled(names.ReasonRefused, format, args...)
}

// refusedIfRejected wraps err with refused if the server would reject the same write again. It
// returns any other error, including nil, unchanged.
func refusedIfRejected(err error) error {
	if rejection.Is(err) {
		return refused("%w", err)
	}
	return err
}
