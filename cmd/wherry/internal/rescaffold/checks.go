// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"context"
	"errors"
	"fmt"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// tryOverlays notes which kustomizations must render after the merge: what ships, and the others that render now. One that does not
// may be a component, or need flags.
func (m *Merge) tryOverlays(ctx context.Context) {
	_, _ = fmt.Fprintln(m.out, "Checking the manifests. The first time this may take minutes.")
	m.mustRender = map[string]bool{}
	for _, dir := range change.Kustomizations(m.project) {
		m.mustRender[dir] = dir == project.DefaultConfig || change.Render(ctx, m.Dir(), dir) == nil
	}
}

// Generate runs make generate, because the merge may have changed markers. It fails if manifests no longer render then, as when a new
// object has the name of one of the user's, or when an overlay patches a rule that has moved.
func (m *Merge) Generate(ctx context.Context) error {
	err := change.Generate(ctx, m.Dir())
	if err != nil {
		return err
	}
	var failures []error
	for _, dir := range change.Kustomizations(m.project) {
		err := change.Render(ctx, m.Dir(), dir)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
		case m.mustRender[dir]:
			failures = append(failures, fmt.Errorf("the manifests of %s do not render:\n%w", dir, err))
		default:
			_, _ = fmt.Fprintf(m.out, "This fails, and failed before the merge too: make render CONFIG=%s\n", dir)
		}
	}
	return errors.Join(failures...)
}
