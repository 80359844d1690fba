// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"slices"
	"strings"
)

// SplitNewFlags divides args into those for the earlier release, and the flags that only the project
// p has, on which the release would exit. A flag counts as new if its name is a string in the source
// of p, but not in that of earlier.
func (p *Project) SplitNewFlags(ctx context.Context, earlier *Project, args []string) (old, added []string, err error) {
	if len(args) == 0 {
		return nil, nil, nil
	}
	source, err := p.flagSource(ctx)
	if err != nil {
		return nil, nil, err
	}
	oldSource, err := earlier.flagSource(ctx)
	if err != nil {
		return nil, nil, err
	}

	old, added = splitNewFlags(args, oldSource, source)
	return old, added, nil
}

// flagSource returns the source of the project's packages. If they use package external, it adds
// that package's source, which defines the flags of an external kind.
func (p *Project) flagSource(ctx context.Context) (string, error) {
	const external = wherry + "/controller/external"
	packages, err := ownPackages(ctx, p.Dir)
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(packages, func(own *goPackage) bool { return own.dependsOn(external) }) {
		return sourceOf(packages), nil
	}

	library, err := listPackages(ctx, p.Dir, external)
	return sourceOf(packages) + sourceOf(library), err
}

// splitNewFlags returns only the names of the added flags, because a value may be a credential.
func splitNewFlags(args []string, oldSource, source string) (old, added []string) {
	mayBeValue := false // of an added flag
	for _, arg := range args {
		name, _, hasValue := strings.Cut(arg, "=")
		literal := `"` + strings.TrimLeft(name, "-") + `"`
		isFlag := strings.HasPrefix(arg, "-")
		isAdded := isFlag && strings.Contains(source, literal) && !strings.Contains(oldSource, literal)

		switch {
		case isAdded:
			added = append(added, name)
		case isFlag || !mayBeValue:
			old = append(old, arg)
		}
		mayBeValue = isAdded && !hasValue
	}
	return old, added
}
