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

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// partsOfDefault are rendered with what ships, and need no check of their own.
var partsOfDefault = []string{"config/crd", "config/rbac", "config/manager", "config/webhook", "config/network-policy"}

// A renderCheck knows which kustomizations did render before a change.
type renderCheck struct {
	dir     string
	working []string
	broken  []string // only those that the change concerns; another may be a component, or need flags
}

// Kustomizations returns the directories below config that a project can render, the user's own overlays too. What ships is the first.
func Kustomizations(p *project.Project) []string {
	folders := []string{project.DefaultConfig}
	names, _ := p.Files.Walk("config", func(string) bool { return false }) // what cannot be read does not render either
	for _, name := range names {
		folder := path.Dir(name)
		// The Makefile gives the name to a shell.
		isWord := tool.Quote(folder) == folder
		isCovered := slices.Contains(folders, folder) || slices.Contains(partsOfDefault, folder)
		if slices.Contains(project.KustomizationNames, path.Base(name)) && isWord && !isCovered {
			folders = append(folders, folder)
		}
	}
	return folders
}

// renderBefore tries each of the Kustomizations.
func renderBefore(ctx context.Context, p *project.Project) renderCheck {
	c := renderCheck{dir: p.Files.Dir}
	for _, folder := range Kustomizations(p) {
		_, missing := os.Stat(filepath.Join(c.dir, folder))
		works := slices.Contains(c.working, project.DefaultConfig) // a new overlay must work if its base does
		if missing == nil {
			works = Render(ctx, c.dir, folder) == nil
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

// check returns an error if a folder no longer renders. The advice names those that did not render before, and still do not.
func (c renderCheck) check(ctx context.Context) (advice string, err error) {
	for _, folder := range c.working {
		err := Render(ctx, c.dir, folder)
		if err != nil {
			return "", fmt.Errorf("the manifests of %s would not render; change what they need, and repeat the command:\n%w", folder, err)
		}
	}
	var still []string
	for _, folder := range c.broken {
		if Render(ctx, c.dir, folder) != nil {
			still = append(still, "make render CONFIG="+folder)
		}
	}
	if len(still) == 0 {
		return "", nil
	}
	return "This failed before the change too, so correct it next: " + strings.Join(still, "; "), nil
}

// Render returns an error if a kustomization of the project in dir does not render.
func Render(ctx context.Context, dir, folder string) error {
	ctx, cancel := context.WithTimeout(ctx, ToolTimeout)
	defer cancel()
	_, err := tool.Run(ctx, dir, "make", "--silent", "render", "CONFIG="+folder)
	return err
}
