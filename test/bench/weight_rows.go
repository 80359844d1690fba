// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// measureSizes compares stripped programs, with Wherry's import paths and on compat.
func measureSizes(b *bench) (results []result, err error) {
	for _, p := range []struct{ name, folder string }{
		{"plain manager", "manager"},
		{"manager with protected metrics", "scaffold"},
		{"the operator", "operator"},
	} {
		sizes := map[library]samples{}
		for _, lib := range []library{native, compat, upstream} {
			path, err := b.build(p.folder, lib)
			if err != nil {
				return nil, err
			}
			info, err := os.Stat(path)
			if err != nil {
				return nil, err
			}
			sizes[lib] = samples{{probe.Size: float64(info.Size()) / 1e6}}
		}
		results = append(results, compare(p.name, sizes[native], sizes[upstream])...)
		results = append(results, compare(p.name+", on compat", sizes[compat], sizes[upstream])...)
	}
	return results, nil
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
