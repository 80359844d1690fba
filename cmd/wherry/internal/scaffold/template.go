// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// This file implements the --template flag of wherry new and wherry add kind. What each template
// writes is in stateful.go and external.go.

const (
	statefulTemplate = "stateful"
	externalTemplate = "external"

	// templateRelease is the oldest Wherry on which the templates' code and tests are known to work.
	// The stateful one calls CacheReadsOf, and the external one's tests can demand NewID.
	templateRelease = "0.28.0"
)

// TemplateNames returns the values of the --template flag.
func TemplateNames() []string { return []string{statefulTemplate, externalTemplate} }

// checkTemplate returns an error if a.Template is unknown, or contradicts the other options.
func (a AddKind) checkTemplate() error {
	switch {
	case a.Template == "":
		return nil
	case !slices.Contains(TemplateNames(), a.Template):
		return fmt.Errorf("unknown template %q: choose %s, or omit --template", a.Template, strings.Join(TemplateNames(), " or "))
	case a.WithoutController:
		return fmt.Errorf("the template %s writes a controller: omit either --controller=false or --template", a.Template)
	case a.ClusterScoped && a.Template == statefulTemplate:
		return fmt.Errorf("the template %s needs a namespaced kind, because it creates the pod and the volume "+
			"in the object's namespace: omit --namespaced=false", a.Template)
	case a.ClusterScoped:
		return fmt.Errorf("the template %s needs a namespaced kind, because it reads its token from a Secret "+
			"in the object's namespace: omit --namespaced=false", a.Template)
	}
	return nil
}

// checkLibrary returns an error if the project's Wherry is too old for the template. If its release
// is unknown, the check that compiles the new code still catches a missing function.
func checkLibrary(ctx context.Context, p *project.Project, template string) error {
	release := origin.UsedRelease(ctx, p.Files.Dir)
	if release != "" && semver.Compare("v"+release, "v"+templateRelease) < 0 {
		return fmt.Errorf("the template %s needs Wherry %s or later, but this project uses %s: run wherry upgrade first",
			template, templateRelease, release)
	}

	if template == externalTemplate {
		return checkVendored(p, externalPackage)
	}
	return checkVendored(p, origin.Root+"/controller/keep")
}

// addFromTemplate writes a kind from the named template. The kind's API package must exist.
func addFromTemplate(p *project.Project, v project.Values, template string) (result change.Result, err error) {
	add := addStateful
	if template == externalTemplate {
		add = addExternal
		if hasProvider(p) {
			result.IfBroken = "The template relies on the generated names in cmd, internal/provider and test/e2e " +
				"that Wherry's docs/outside.md lists. If your project lacks some of them, " + copyInstead + "."
		}
	}

	err = project.Render(p, v, "kind_config")
	if err != nil {
		return result, err
	}
	advice, err := add(p, v)
	result.Advice = []string{advice}
	if err == nil && template == externalTemplate {
		err = giveProviderToUpgradeTest(p)
	}
	return result, err
}

// giveProviderToUpgradeTest connects the operator in TestUpgradeFromTag to the fake provider, without
// which an external kind's sample would never become ready. It does nothing if the user has edited
// that test, or if the project is too old to have it.
func giveProviderToUpgradeTest(p *project.Project) error {
	const name, next = "test/e2e/upgrade_from_tag_test.go", "\n\toperator.CheckUpgrade(t, operator.CreateSamples(t)"
	if !p.Files.Has(name) {
		return nil
	}
	text, err := p.Files.Read(name)
	if err != nil {
		return err
	}

	if before, after, found := strings.Cut(string(text), "operator := start(t)"+next); found {
		p.Files.Write(name, []byte(before+"operator, _ := startWithProvider(t)"+next+after))
	}
	return nil
}

// firstKind returns the command that would add the project's first kind to a project without one.
func (n New) firstKind() AddKind {
	return AddKind{
		Kind:          n.Kind,
		Group:         n.Group,
		Version:       n.version(),
		Plural:        n.Plural,
		ClusterScoped: n.ClusterScoped,
		Template:      n.Template,
		Own:           true, // Created has its own hint
	}
}

// addTemplate adds the first kind to a new project that has none yet, and adapts the README to it.
// The advice is empty, or a paragraph that begins with a blank line.
func (n New) addTemplate(p *project.Project) (advice string, err error) {
	result, err := n.firstKind().add(p)
	if err != nil {
		return "", err
	}
	p.Files.Remove("test/e2e/operator_test.go") // the kind's tests start the operator too

	r := p.Config.Own()[0]
	v := p.Values(r)
	if n.Webhooks {
		_, err = addWebhook(p, r, v, bothWebhooks)
		if err != nil {
			return "", err
		}
	}

	if text := strings.TrimSpace(strings.Join(result.Advice, "\n")); text != "" {
		advice = "\n" + text + "\n"
	}
	return advice, n.rewriteReadme(p, v)
}

// rewriteReadme replaces the README of a project without a kind by one for the template's kind.
func (n New) rewriteReadme(p *project.Project, v project.Values) error {
	steps, err := project.Execute(v, n.Template+"_readme")
	if err != nil {
		return err
	}

	v.FirstSteps = strings.TrimSpace(string(steps[0].Data))
	v.FromClone = n.From.Checkout != ""
	entries, err := project.Execute(v, "project")
	for _, entry := range entries {
		if entry.Name == "README.md" {
			p.Files.Write(entry.Name, entry.Data)
		}
	}
	return err
}
