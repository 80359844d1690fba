// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// access says whether a call may apply and prune the objects in a Namespace that it has as a child.
type access int

const (
	undecided access = iota // the call has not come to the Namespace yet
	allowed
	denied // the Namespace has failed, and may be somebody else's
)

// cachedRead is a result of getForApply.
type cachedRead struct {
	object  client.Object
	trusted bool
}

// isOffLimits reports whether the call must leave alone the objects in a namespace.
func (p *plan) isOffLimits(namespace string) bool {
	c := p.namespaces[namespace]
	return c != nil && c.access == denied
}

// checkNamespaceOf finds out whose the Namespace of a child is, if the call applies that Namespace
// only later. The order stays, because a program may label a Namespace once its content is ready.
func (s *Set) checkNamespaceOf(ctx context.Context, p *plan, c *child) error {
	namespace := p.namespaces[c.Key.Namespace]
	if namespace == nil || namespace.access != undecided {
		return nil
	}
	err := namespace.checkName(ctx)
	if err != nil {
		return s.deny(namespace, err)
	}
	namespace.access = allowed
	return nil
}

// checkName returns an error unless the child's name is free, or its object may be written.
func (c *child) checkName(ctx context.Context) error {
	if c.invalid != nil {
		return c.invalid
	}
	current, trusted, err := c.getForApply(ctx)
	if err != nil {
		return err
	}
	c.readAhead = &cachedRead{object: current, trusted: trusted}

	if current == nil { // the cache's selector may hide it
		current, err = c.getLive(ctx)
		if err != nil {
			return err
		}
	}
	now := c.caseOf(current)
	c.owned = now.BelongsToOwner()
	if now.OnApply() == ownership.Fail && !c.isLeavingHolder(now) {
		return nameTaken(c.Child, current, now)
	}
	return nil
}

// decideAccess follows the apply of a Namespace, and returns its error with its name. If the
// Namespace is the owner's, the work in it goes on: a rejected label must not delay the removal of a
// RoleBinding.
func (s *Set) decideAccess(namespace *child, err error) error {
	if err != nil && !namespace.owned {
		return s.deny(namespace, err)
	}
	namespace.access = allowed
	if err != nil {
		return namespace.failure(err)
	}
	return nil
}

// deny puts a Namespace off limits, and returns its error with its name.
func (s *Set) deny(namespace *child, err error) error {
	namespace.access = denied
	if s.KeepGoing {
		err = fmt.Errorf("%w (nothing in this namespace is applied or pruned)", err)
	}
	return namespace.failure(err)
}

// isLeavingHolder reports whether the child is a Namespace or CRD that is being deleted, and that
// was retained for its content. It is the owner's, although it cannot be taken back any more.
func (c *child) isLeavingHolder(now ownership.Case) bool {
	return c.isHolder() && now.Class == ownership.Retained && now.Terminating
}

// waitForHolder returns Waiting if a child has failed only because its Namespace or CRD is a child
// that is being deleted. Otherwise it returns nil. The server's error stays in the chain, because
// clean-ups look for its cause.
func (p *plan) waitForHolder(c *child, err error) error {
	noNewObjects := apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || apierrors.IsMethodNotSupported(err)
	if !noNewObjects || rejection.Is(err) {
		return nil
	}
	for _, holder := range p.children {
		if !holder.owned || !holder.content.Has(c.ID) {
			continue
		}
		// The cache may not show the deletion yet.
		serverSaysSo := holder.content.Namespace != "" && apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
		if serverSaysSo || holder.object.GetDeletionTimestamp() != nil {
			return outcome.Deleting("ChildDeleting", "%s is being deleted, and is created again when it is gone; %w", holder.ID, c.failure(err))
		}
	}
	return nil
}
