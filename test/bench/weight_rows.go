// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// measureSizes compares stripped binaries, with Wherry's import paths and on compat.
func measureSizes(b *bench) (results []result, err error) {
	for _, p := range []struct {
		name, ours, theirs string
		lib                library
	}{
		{"new project", "operator,project,slim", "operator,project", native},
		{"migrated project", "operator,project", "operator,project", compat},
		{"plain manager", "manager", "manager", native},
		{"plain manager, on compat", "manager", "manager", compat},
		{"manager with client-go's scheme and protected metrics", "scaffold", "scaffold", native},
		{"manager with client-go's scheme and protected metrics, on compat", "scaffold", "scaffold", compat},
		{"hand-written, on compat", "operator", "operator", compat},
	} {
		ours, err := b.size(p.ours, p.lib)
		if err != nil {
			return nil, err
		}
		theirs, err := b.size(p.theirs, upstream)
		if err != nil {
			return nil, err
		}
		results = append(results, compare(p.name, ours, theirs)...)
	}
	return results, nil
}

// size builds a program, and returns the size of its binary.
func (b *bench) size(name string, lib library) (samples, error) {
	path, err := b.build(name, lib)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	return samples{{probe.Size: float64(info.Size()) / 1e6}}, nil
}

// measureColdBuild compiles the plain manager, including the standard library. The modules are already downloaded.
func measureColdBuild(b *bench) ([]result, error) {
	return inTurns("plain manager, from an empty build cache", 1, native, upstream, func(lib library) (probe.Figures, error) {
		path := filepath.Join(b.dir, "cold-"+string(lib))
		state, err := b.compile("manager", lib, path, "GOCACHE="+path+"-cache")
		if err != nil {
			return nil, err
		}
		return probe.Figures{probe.CPU: (state.UserTime() + state.SystemTime()).Seconds()}, nil
	})
}
