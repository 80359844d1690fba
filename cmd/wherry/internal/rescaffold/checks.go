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

// flagDefinition matches the definition of a flag in the scaffold's cmd/main.go. The group is its name.
var flagDefinition = regexp.MustCompile(`flags\.(?:\w*Var|\w*Func|Bool|Duration|Int|String)\((?:&[\w.]+, )?"([\w-]+)",`)

// doubleFlags returns the flags of the scaffold that the user has defined too. git sees no conflict if the two definitions are in
// different places, and the operator compiles. But it panics at its start.
//
// For a new flag, any second mention in the program counts. A flag that an earlier merge has brought counts only if cmd/main.go plainly
// defines it twice, as when both sides of a conflict were kept: the user's code may mention it for other reasons by now.
func (m *Merge) doubleFlags() (names []string) {
	files, _ := m.project.Files.List(project.Program) // the compiler reports what cannot be read
	var program []byte
	for _, name := range files {
		if path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") {
			text, _ := m.project.Files.Read(name)
			program = append(program, text...)
		}
	}
	own, _ := m.project.Files.Read(mainFile)
	definitions := map[string]int{}
	for _, match := range flagDefinition.FindAllSubmatch(own, -1) {
		definitions[string(match[1])]++
	}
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

// tryOverlays notes which kustomizations must render after the merge: what ships, and the others that render now. One that does not
// may be a component, or need flags.
func (m *Merge) tryOverlays(ctx context.Context) {
	_, _ = fmt.Fprintln(m.out, "Checking the manifests. The first time this may take minutes.")
	m.mustRender = map[string]bool{}
	for _, dir := range change.Kustomizations(m.project) {
		rendered, err := change.Render(ctx, m.Dir(), dir)
		m.mustRender[dir] = dir == project.DefaultConfig || err == nil
		m.brokenBefore = append(m.brokenBefore, change.BrokenBindings(rendered, m.project.Config.Name())...)
	}
}

// Generate runs make generate, because the merge may have changed markers. It fails if manifests no longer render then, as when a new
// object has the name of one of the user's, or when an overlay patches a rule that has moved. It also fails for a flag that
// is defined twice, and for a new binding to a service account that the user has renamed.
func (m *Merge) Generate(ctx context.Context) error {
	warnings, err := change.Generate(ctx, m.Dir())
	if err != nil {
		return err
	}
	if warnings != "" {
		_, _ = fmt.Fprintln(m.out, warnings)
	}

	failures := []error{change.Refusal("the scaffold has these flags now, and so has your code in cmd; delete one of each:", m.doubleFlags())}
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
			_, _ = fmt.Fprintf(m.out, "This fails, and failed before the merge too: make render CONFIG=%s\n"+
				"If you have just resolved conflicts, that merge may be the cause.\n%v\n", dir, err)
		}
	}
	return errors.Join(append(failures, m.reportBindings(bindings))...)
}

// reportBindings returns an error if this merge has brought one of the broken bindings. Older ones are only printed.
func (m *Merge) reportBindings(broken []string) error {
	if slices.ContainsFunc(broken, func(binding string) bool { return !slices.Contains(m.brokenBefore, binding) }) {
		return change.Refusal(change.OnBrokenBindings, broken)
	}
	if len(broken) > 0 {
		_, _ = fmt.Fprintln(m.out, change.Listing(change.OnBrokenBindings, broken))
	}
	return nil
}
