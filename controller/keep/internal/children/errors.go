// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// This file builds errors about a child. keep.Status translates them into the owner's conditions: a
// conflict leaves the conditions unchanged, while a Stalled error asks a person to intervene.

// errSkipped ends the apply of a child that the guard holds back. The guard reports the cause.
var errSkipped = errors.New("the child is held back")

// failure prefixes err with the child's kind and name. It also redacts the values of a Secret,
// because the error ends up in the owner's status, in events and in the log, whose readers may have
// no access to Secrets.
func (c *child) failure(err error) error {
	if c.Kind == kinds.Secret && c.manifest != nil {
		// Redact the stored values too. They can differ from the desired ones, and an admission error may
		// quote either.
		stored, _ := jsontree.Of(c.lastRead) // what the server has sent can be encoded
		err = rejection.WithoutValues(err, c.manifest.Object, stored)
	}
	return fmt.Errorf("%s: %w", c.ID, rejection.WithVersionAdvice(err))
}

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
