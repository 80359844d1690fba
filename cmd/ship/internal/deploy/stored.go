// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
)

// readStored sets in.stored and in.dropped, and tells the user about objects that it cannot read.
func (in *installation) readStored(ctx context.Context) error {
	shipped, omitted := in.manifests.withoutNamespaces(), in.omittedWebhooks()
	stored, unread, err := in.kubectl.readable(ctx, slices.Concat(shipped, omitted))
	if err != nil {
		return err
	}
	in.stored, in.dropped = shipped.among(stored), omitted.among(stored)

	if names := unread.without(func(m manifest) bool { return omitted.describe(m.object) }).names(); len(names) > 0 {
		fmt.Fprintf(os.Stderr, "note: you cannot read %s, so the checks for another tool's objects, "+
			"terminating objects and a missing IMG leave them out.\n", firstFew(names))
	}
	if names := unread.without(func(m manifest) bool { return !omitted.describe(m.object) }).names(); len(names) > 0 {
		fmt.Fprintf(os.Stderr, "note: you may not read %s, which may remain if an earlier deploy had such webhooks.\n", firstFew(names))
	}
	return nil
}

// readable is like stored, but returns the objects that the deployer cannot read in unread, instead
// of failing. An object whose API the cluster does not serve counts as missing.
func (k *kubectl) readable(ctx context.Context, objects manifests) (stored []*object, unread manifests, err error) {
	stored, err = k.stored(ctx, objects)
	if err == nil || ctx.Err() != nil {
		return stored, nil, err
	}

	// kubectl's error does not say reliably which objects it is about, so ask for each remaining one.
	served, servedErr := k.read(ctx, "api-versions")
	if servedErr != nil {
		return nil, nil, err
	}
	definitions := objects.ofKind(crdKind)
	for _, m := range objects {
		if slices.ContainsFunc(stored, m.describes) || !slices.Contains(strings.Fields(string(served)), m.GetAPIVersion()) {
			continue
		}

		found, err := k.stored(ctx, manifests{m})
		switch {
		case err == nil:
			stored = append(stored, found...)
		case isForbidden(err):
			unread = append(unread, m)
		case !definitions.define(m.object) || ctx.Err() != nil:
			return nil, nil, err
		case !lacksPrerequisite(m.object, definitions, stored):
			// The operator's conversion webhook may be down, which must not prevent its repair.
			unread = append(unread, m)
		}
	}
	return stored, unread, nil
}

// checkNotTerminating returns an error if a stored object is being deleted. Applying it would
// succeed, but the object would then vanish.
func (in installation) checkNotTerminating() error {
	for _, o := range in.stored {
		if o.GetDeletionTimestamp() != nil {
			return fmt.Errorf("%s is still being deleted: run this again when it is gone", nameOf(o))
		}
	}
	return nil
}
