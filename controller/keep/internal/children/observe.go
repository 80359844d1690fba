// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/record"
	"github.com/wherry-dev/wherry/internal/restmapping"
)

// This file sends the guard's requests about protected children, such as a retained PVC or password.
//
// A child is first read from the cache, which is enough if it shows an object that the owner has had
// before. Anything else could stall the owner or change its record, so it is confirmed with the API
// server. The first four functions are the ones that the guard calls, and each renews the verdicts if
// it has learned something.

// readProtected reads all protected children for the first time.
func (g *guard) readProtected(ctx context.Context) {
	for _, c := range g.protected {
		if err := g.read(ctx, c); err != nil {
			g.unread = append(g.unread, c) // retryFailedReads reports the error if it lasts
		}
	}
	g.judge(ctx)
}

// retryFailedReads retries the failed reads up to the first that still fails, because the children that
// were applied in the meantime may include the Namespace or RoleBinding that they need.
func (g *guard) retryFailedReads(ctx context.Context) {
	before := len(g.unread)
	for len(g.unread) > 0 {
		c := g.unread[0]
		if err := g.read(ctx, c); err != nil {
			g.readErr = c.failure(err)
			break
		}
		g.unread = g.unread[1:]
	}
	if len(g.unread) < before {
		g.judge(ctx)
	}
}

// readIfUnread retries the read of c, which retryFailedReads may not have reached.
func (g *guard) readIfUnread(ctx context.Context, c *child) error {
	if !c.data.IsUnread() {
		return nil
	}
	if err := g.read(ctx, c); err != nil {
		return err
	}
	g.unread = slices.DeleteFunc(g.unread, func(other *child) bool { return other == c })
	g.judge(ctx)
	return nil
}

// confirmMissing returns an error if c exists, although the apply is about to create it.
func (g *guard) confirmMissing(ctx context.Context, c *child) error {
	if c.data.IsMissing() {
		return nil // the server has said so already
	}

	current, err := c.getLive(ctx)
	if err != nil {
		return err
	}
	if current != nil {
		return conflict(c.ID) // a cache has missed it, so the apply reads it again
	}
	g.observe(c, nil, record.PVCOrigin{})
	g.judge(ctx)
	return nil
}

// read observes what is stored under c's name. The apply reuses the result to save a read.
func (g *guard) read(ctx context.Context, c *child) error {
	cached, err := c.getForApply(ctx)
	if isUninstalled(ctx, c, err) {
		g.observe(c, nil, record.PVCOrigin{})
		return nil
	}
	if err != nil {
		return err
	}
	g.observe(c, cached.object, record.PVCOrigin{})

	if !g.record.IsFamiliar(c.data) {
		current, err := g.observeLive(ctx, c)
		if err != nil {
			c.data.Forget()
			return err
		}

		// If the cache did not have the object, let the apply see that, so that it notices a cache whose
		// selector hides the child.
		if cached.object != nil {
			cached = cachedRead{object: current, trusted: true}
		}
	}

	c.readAhead = &cached
	return nil
}

// observeLive observes and returns what the server has under c's name.
func (g *guard) observeLive(ctx context.Context, c *child) (client.Object, error) {
	current, err := c.getLive(ctx)
	if err != nil && !isUninstalled(ctx, c, err) {
		return nil, err
	}

	var origin record.PVCOrigin
	if c.Kind == kinds.PVC && c.isUnowned(current) {
		if origin, err = g.findPVCOrigin(ctx, c, current); err != nil {
			return nil, err
		}
	}
	g.observe(c, current, origin)
	return current, nil
}

// observe tells the record what is stored under c's name. stored is nil if nothing is.
func (g *guard) observe(c *child, stored client.Object, origin record.PVCOrigin) {
	state := c.caseOf(stored)
	g.record.Observe(c.data, stored, state, origin)
	if c.data.IsForeignPVC() {
		c.nameTakenErr = c.failure(nameTaken(c.Child, stored, state))
	}
}

// isUnowned reports whether stored exists, and shows no sign of belonging to anybody.
func (c *child) isUnowned(stored client.Object) bool {
	return stored != nil && record.IsUnowned(c.Owner, stored, c.caseOf(stored))
}

// isUninstalled reports whether a read of the custom resource c has failed because its kind is not
// installed. It then counts as missing rather than unread, because whatever installs the kind may be
// waiting for a password.
func isUninstalled(ctx context.Context, c *child, err error) bool {
	if !meta.IsNoMatchError(err) || !kinds.IsCustom(c.Kind) {
		return false
	}

	// If only the child's version is not served, the object may well exist, and the call may be about
	// to add that version to the CRD.
	if mapper := c.writer.client.RESTMapper(); mapper != nil {
		_, err = restmapping.Lookup(ctx, mapper, c.Kind.WithVersion(""))
	}
	return meta.IsNoMatchError(err)
}

// probeNamespaceTerminating returns the server's error for creating c if its namespace is terminating,
// and otherwise nil. It sends one dry run for each namespace.
func (g *guard) probeNamespaceTerminating(ctx context.Context, c *child) error {
	if err, isKnown := g.namespaceProbes[c.Key.Namespace]; isKnown {
		return err
	}

	err := c.writer.dryRunCreate(ctx, &c.manifest.Unstructured)
	if !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		err = nil // any other failure says nothing about the namespace, and must not hide the loss
	}
	if g.namespaceProbes == nil {
		g.namespaceProbes = map[string]error{}
	}
	g.namespaceProbes[c.Key.Namespace] = err
	return err
}

// labelRestored makes an object that was restored without its labels the child c again.
func labelRestored(ctx context.Context, c *child) error {
	c.readAhead = nil
	return retryStaleRead(func() error {
		current, err := c.getLive(ctx)
		if err != nil {
			return err
		}
		if !c.isUnowned(current) {
			return nil // it has changed again, and the apply finds out how
		}
		return refusedIfRejected(marker{c}.mark(ctx, current))
	})
}
