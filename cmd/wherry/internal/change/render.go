// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package change

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// partsOfDefault are the directories that are rendered as part of config/default, and so need no
// check of their own.
var partsOfDefault = []string{"config/crd", "config/rbac", "config/manager", "config/webhook", "config/network-policy"}

// A renderCheck detects a change that breaks the project's manifests. renderBefore records which
// kustomizations render before the change, and check verifies that they still do afterwards.
type renderCheck struct {
	dir         string
	projectName string
	namespace   string // the operator's namespace in config/default

	// working holds the directories that must render after the change.
	working []string

	// broken holds the directories that already failed to render, and that the user should be told
	// about: config/default and those that the change edits. Failures elsewhere are ignored, because a
	// kustomize component or an overlay that requires flags cannot be rendered this way.
	broken []string
}

// Kustomizations returns the directories below config that a project can render, including the
// user's own overlays. The first is always config/default.
func Kustomizations(p *project.Project) []string {
	folders := []string{project.DefaultConfig}

	// Ignore the error, because an unreadable directory would not render anyway.
	names, _ := p.Files.Walk("config", func(string) bool { return false })
	for _, name := range names {
		folder := path.Dir(name)
		// The Makefile passes the directory to a shell, so skip names that would need quotes.
		isShellSafe := tool.Quote(folder) == folder
		isCovered := slices.Contains(folders, folder) || slices.Contains(partsOfDefault, folder)
		if slices.Contains(project.KustomizationNames, path.Base(name)) && isShellSafe && !isCovered && !isEmpty(p, name) {
			folders = append(folders, folder)
		}
	}
	return folders
}

// isEmpty reports whether the kustomization file contains only empty lists, as config/samples does
// in a project without a kind. kustomize rejects such a file.
func isEmpty(p *project.Project, name string) bool {
	text, _ := p.Files.Read(name) // an unreadable file does not count as empty
	var lists map[string][]yaml.Node
	err := yaml.Unmarshal(text, &lists)
	for _, list := range lists {
		if len(list) > 0 {
			return false
		}
	}
	return err == nil && len(lists) > 0
}

// renderBefore tries to render each of the Kustomizations as it is on disk, without the changes in
// the project's draft.
func renderBefore(ctx context.Context, p *project.Project) renderCheck {
	c := renderCheck{dir: p.Files.Dir, projectName: p.Config.Name()}
	c.namespace, _ = ShippedNamespace(p) // on error, config/default does not render either

	for _, folder := range Kustomizations(p) {
		// An overlay that exists only in the draft cannot be rendered yet. It is expected to work
		// if its base, config/default, does.
		_, statErr := os.Stat(filepath.Join(c.dir, folder))
		works := slices.Contains(c.working, project.DefaultConfig)
		if statErr == nil {
			_, err := Render(ctx, c.dir, folder)
			works = err == nil
		}

		edited := slices.ContainsFunc(p.Files.Written(), func(name string) bool { return path.Dir(name) == folder })
		if works {
			c.working = append(c.working, folder)
		} else if edited || folder == project.DefaultConfig {
			c.broken = append(c.broken, folder)
		}
	}
	return c
}

// check renders the kustomizations again, and fails if the change has broken one. Lesser problems
// are returned as advice: bindings to a missing service account, webhooks that exempt the wrong
// namespace, and directories that failed to render both before and after the change.
func (c renderCheck) check(ctx context.Context) (advice string, err error) {
	var bindings, exemptions []string
	for _, folder := range c.working {
		rendered, err := Render(ctx, c.dir, folder)
		if err != nil {
			return "", fmt.Errorf("the manifests of %s would not render; fix this error, and repeat the command:\n%w", folder, err)
		}
		bindings = append(bindings, BrokenBindings(rendered, c.projectName)...)
		exemptions = append(exemptions, staleExemptions(folder, rendered, c.namespace)...)
	}
	advice = strings.TrimSpace(Listing(OnBrokenBindings, bindings) + "\n" + Listing(onStaleExemptions, exemptions))

	var failingCommands []string
	for _, folder := range c.broken {
		_, err := Render(ctx, c.dir, folder)
		if err != nil {
			failingCommands = append(failingCommands, "make render CONFIG="+folder)
		}
	}
	if len(failingCommands) > 0 {
		advice += "\nThe following was already failing before the change and still needs to be fixed: " + strings.Join(failingCommands, "; ")
	}
	return strings.TrimSpace(advice), nil
}

// Render returns the manifests of the kustomization in folder, which is relative to the project in
// dir.
func Render(ctx context.Context, dir, folder string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, ToolTimeout)
	defer cancel()
	return tool.Run(ctx, dir, "make", "--silent", "render", "CONFIG="+folder)
}
