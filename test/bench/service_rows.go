// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "github.com/wherry-dev/wherry/test/bench/internal/probe"

// measureService compares the libraries on a program with a cached client and no manager. Wherry is
// measured both with its own import paths and on compat.
func measureService(b *bench) ([]result, error) {
	c, err := b.cluster(b.resources)
	if err != nil {
		return nil, err
	}

	measured := map[library]samples{}
	for _, lib := range []library{native, compat, upstream} {
		measured[lib], err = b.serviceOn(c, lib)
		if err != nil {
			return nil, err
		}
	}
	return append(
		compare("service with a cached client", measured[native], measured[upstream]),
		compare("service with a cached client, on compat", measured[compat], measured[upstream])...,
	), nil
}

// serviceOn returns the service's binary size and heap. One run is enough, because neither depends
// on timing.
func (b *bench) serviceOn(c *cluster, lib library) (samples, error) {
	size, err := b.size("service", lib)
	if err != nil {
		return nil, err
	}
	reported, err := b.measureProgram(c, "service", lib)
	if err != nil {
		return nil, err
	}
	return samples{{probe.Size: size.median(probe.Size), probe.Heap: reported[probe.Heap]}}, nil
}
