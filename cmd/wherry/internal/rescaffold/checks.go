// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// flagDefinition matches a flag definition in the scaffold's cmd/main.go, and captures the name.
var flagDefinition = regexp.MustCompile(`flags\.(?:\w*Var|\w*Func|Bool|Duration|Int|String)\((?:&[\w.]+, )?"([\w-]+)",`)

// doubleFlags returns the command-line flags that both the scaffold and the user's code define. If
// the two definitions are in different places, git reports no conflict and the operator compiles,
// but it panics at startup.
func (m *Merge) doubleFlags() (names []string) {
	// Ignore read errors, which the compiler will report.
	files, _ := m.project.Files.List(project.Program)
	var program []byte
	for _, name := range files {
		if path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") {
			text, _ := m.project.Files.Read(name)
			program = append(program, text...)
		}
	}

	mainSource, _ := m.project.Files.Read(mainFile)
	definitions := map[string]int{}
	for _, match := range flagDefinition.FindAllSubmatch(mainSource, -1) {
		definitions[string(match[1])]++
	}

	// For a flag that this merge adds, treat any second mention in the program as a duplicate. The
	// user's code may mention an older flag for other reasons, so report it only if cmd/main.go
	// defines it twice, as happens when both sides of a conflict are kept.
	for _, match := range flagDefinition.FindAllSubmatch(m.fresh[mainFile], -1) {
		name := string(match[1])
		argument := []byte(strconv.Quote(name) + ",")
		isNew := !bytes.Contains(m.base[mainFile], argument)
		if definitions[name] > 1 || (isNew && bytes.Count(program, argument) > 1) {
			names = append(names, "--"+name)
		}
	}
	return names
}

// tryOverlays renders each kustomization before the merge is written, so that Generate can tell new
// failures from old ones. After the merge, config/default must render, and so must any other
// kustomization that renders now. The rest may keep failing, because they may be kustomize
// components or require flags.
func (m *Merge) tryOverlays(ctx context.Context) {
	_, _ = fmt.Fprintln(m.out, "Checking the manifests. This can take a few minutes the first time.")

	m.mustRender = map[string]bool{}
	for _, dir := range change.Kustomizations(m.project) {
		rendered, err := change.Render(ctx, m.Dir(), dir)
		m.mustRender[dir] = dir == project.DefaultConfig || err == nil
		m.brokenBefore = append(m.brokenBefore, change.BrokenBindings(rendered, m.project.Config.Name())...)
	}
}

// Generate runs make generate, because the merge may have changed markers, and checks the result.
// It returns an error in these cases:
//
//   - Manifests no longer render, for example because a new object has the name of one of the
//     user's, or an overlay patches a rule that has moved.
//   - A flag is defined twice.
//   - A new binding refers to a service account that the user has renamed.
func (m *Merge) Generate(ctx context.Context) error {
	warnings, err := change.Generate(ctx, m.Dir())
	if err != nil {
		return err
	}
	if warnings != "" {
		_, _ = fmt.Fprintln(m.out, warnings)
	}

	failures := []error{
		change.Refusal("both the scaffold and your code in cmd now define these flags; delete one definition of each:", m.doubleFlags()),
	}
	var bindings []string
	for _, dir := range change.Kustomizations(m.project) {
		rendered, err := change.Render(ctx, m.Dir(), dir)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
			bindings = append(bindings, change.BrokenBindings(rendered, m.project.Config.Name())...)
		case m.mustRender[dir]:
			failures = append(failures, fmt.Errorf("the manifests of %s do not render:\n%w", dir, err))
		default:
			_, _ = fmt.Fprintf(m.out, "This command was already failing before the merge: make render CONFIG=%s\n"+
				"If you have just resolved conflicts, the earlier merge may be the cause.\n%v\n", dir, err)
		}
	}
	return errors.Join(append(failures, m.reportBindings(bindings))...)
}

// reportBindings returns an error if this merge introduced any of the broken bindings. If they were
// all broken already, it only prints them.
func (m *Merge) reportBindings(broken []string) error {
	if slices.ContainsFunc(broken, func(binding string) bool { return !slices.Contains(m.brokenBefore, binding) }) {
		return change.Refusal(change.OnBrokenBindings, broken)
	}
	if len(broken) > 0 {
		_, _ = fmt.Fprintln(m.out, change.Listing(change.OnBrokenBindings, broken))
	}
	return nil
}
