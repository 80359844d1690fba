// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"strings"
)

// SplitNewFlags divides args into those for the earlier release, and the flags that only the project
// p has, on which the release would exit. A flag counts as new if its name is a string in the source
// of p, but not in that of earlier.
func (p *Project) SplitNewFlags(ctx context.Context, earlier *Project, args []string) (old, added []string, err error) {
	if len(args) == 0 {
		return nil, nil, nil
	}
	packages, err := ownPackages(ctx, p.Dir)
	if err != nil {
		return nil, nil, err
	}
	oldPackages, err := ownPackages(ctx, earlier.Dir)
	if err != nil {
		return nil, nil, err
	}

	old, added = splitNewFlags(args, sourceOf(oldPackages), sourceOf(packages))
	return old, added, nil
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
