// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"slices"
	"time"

	"github.com/wherry-dev/wherry/test/bench/internal/crds"
	"github.com/wherry-dev/wherry/test/envtest"
)

// measureUnstructured measures a cache that holds the Apps as unstructured objects.
func measureUnstructured(b *bench) ([]result, error) {
	c, err := b.untouchedCluster()
	if err != nil {
		return nil, err
	}
	return measureBothWays(b, c, "unstructured custom resource", "-unstructured")
}

// measureFillWithHandler measures a cache of Apps that also passes each App to an event handler.
func measureFillWithHandler(b *bench) ([]result, error) {
	c, err := b.untouchedCluster()
	if err != nil {
		return nil, err
	}
	return measureBothWays(b, c, "custom resource with a handler", "-apps", "-handler")
}

// measureCRDs measures a cache of typed CustomResourceDefinitions.
func measureCRDs(b *bench, c *cluster) ([]result, error) {
	all := crds.All()
	err := c.forEach(len(all), func(ctx context.Context, i int) error { return c.Create(ctx, all[i], user) })
	if err != nil {
		return nil, err
	}

	// Wait for the CRDs, or the first run would also have to handle their status updates.
	patience := envtest.CRDInstallOptions{MaxTime: c.stepTimeout, PollInterval: time.Second}
	if err := envtest.WaitForCRDs(c.env.Config, all, patience); err != nil {
		return nil, err
	}

	return measureBothWays(b, c, "CustomResourceDefinition", "-crds")
}

// measureBothWays measures the cache for one kind, by running programs/reads with args. Wherry can
// store a kind either packed (encoded) or decoded, so it runs twice: with its default, and without
// packing. Both are compared with the same controller-runtime runs.
func measureBothWays(b *bench, c *cluster, title string, args ...string) ([]result, error) {
	ours := &program{name: "reads", lib: compat, args: args}
	theirs := &program{name: "reads", lib: upstream, args: args}
	changed := &program{name: "reads", lib: compat, args: slices.Concat(args, notPacked.args)}
	if err := runInTurns(b, c, ours, theirs, changed); err != nil {
		return nil, err
	}

	return slices.Concat(
		compare(title, ours.runs, theirs.runs),
		compare(title+", "+notPacked.title, changed.runs, theirs.runs),
	), nil
}
