// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"go/format"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/ast/astutil"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

const namespacesOverlay = "config/namespaces/kustomization.yaml"

var (
	validNamespace = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	// watchFlag matches the definition of --watch-namespaces in the template of cmd/main.go.
	watchFlag = regexp.MustCompile(`(?ms)^\tflags\.Func\("watch-namespaces".*?^\t}\)\n`)
)

// namespacesValues are what the template of the overlay needs besides the other values.
type namespacesValues struct {
	Namespaces   []string
	OwnNamespace string // of the operator
	Webhooks     bool   // the project has some
}

// Namespaces writes the overlay config/namespaces, which installs the operator for these namespaces with Roles only. It replaces an
// earlier one. An operator that lacks the flag --watch-namespaces gets it.
func Namespaces(names ...string) Addition {
	return func(p *project) error {
		names := strings.Fields(strings.ReplaceAll(strings.Join(names, " "), ",", " "))
		slices.Sort(names)
		own, err := p.ownNamespace()
		if err := cmp.Or(checkNamespaces(names), p.checkNamespaced(), err, p.addWatchFlag()); err != nil {
			return err
		}
		v := values{Project: p.config.GetProjectName(), namespacesValues: namespacesValues{slices.Compact(names), own, p.hasWebhooks()}}
		entries, err := execute(v, "namespaces")
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if err := p.write(entry.Name, entry.Data); err != nil {
				return err
			}
		}
		p.advice = "To install it for these namespaces, which must exist: make deploy CONFIG=config/namespaces IMG=...\n" +
			"If it was installed for all before, take its old rights away: kubectl delete clusterrolebinding " + v.Project + "-manager-rolebinding\n"
		if v.Webhooks {
			p.advice += needsCertManager
		}
		return nil
	}
}

const needsCertManager = "config/namespaces needs cert-manager in the cluster: with Roles only, the operator cannot tell the API server the CA of its webhooks.\n"

func tooWideForRoles(kind string) string {
	return kind + " is cluster-scoped, so the operator no longer works with the Roles of config/namespaces.\n"
}

func checkNamespaces(names []string) error {
	if len(names) == 0 {
		return errors.New("NAMESPACE is missing: give one or more, such as team-a team-b")
	}
	for _, name := range names {
		if !validNamespace.MatchString(name) {
			return fmt.Errorf("%q is not the name of a namespace: use at most 63 small letters, digits and dashes", name)
		}
	}
	return nil
}

// checkNamespaced returns an error if a controller of the project is known to watch a cluster-scoped kind.
func (p *project) checkNamespaced() error {
	all, err := p.config.GetResources()
	for _, r := range all {
		k, isBuiltin := builtin(r.Kind)
		if clusterScoped := r.HasAPI() && !r.API.Namespaced || r.Core && isBuiltin && !k.namespaced; clusterScoped && r.HasController() {
			return fmt.Errorf("%s is cluster-scoped, and no Role can permit its controller to watch it: install this operator with config/default", r.Kind)
		}
	}
	return err
}

func (p *project) ownNamespace() (string, error) {
	const name = "config/default/kustomization.yaml"
	text, err := p.files.ReadFile(name)
	if err != nil {
		return "", err
	}
	var fields struct{ Namespace, NamePrefix string }
	if err := yaml.Unmarshal(text, &fields); err != nil {
		return "", fmt.Errorf("correct %s: %w", name, err)
	}
	if prefix := p.config.GetProjectName() + "-"; fields.NamePrefix != prefix || fields.Namespace == "" {
		return "", fmt.Errorf("%s needs a namespace, and the namePrefix %s, which is the projectName in PROJECT: make them agree", name, prefix)
	}
	return fields.Namespace, nil
}

func (p *project) hasWebhooks() bool {
	all, _ := p.config.GetResources() // open has read them
	return slices.ContainsFunc(all, func(r resource.Resource) bool { return r.Webhooks != nil && !r.Webhooks.IsEmpty() })
}

// addWatchFlag copies the flag --watch-namespaces of new projects into cmd/main.go, unless that has it.
func (p *project) addWatchFlag() error {
	const name, next = "cmd/main.go", "\tlogs.BindFlags(flags)"
	text, err := p.files.ReadFile(name)
	if err != nil || bytes.Contains(text, []byte(`"watch-namespaces"`)) {
		return err
	}
	template, err := templates.ReadFile("templates/project.txtar")
	if err != nil {
		return err
	}
	at := bytes.Index(text, []byte(next))
	if at < 0 {
		return fmt.Errorf("%s lacks the line %q, before which the flag is inserted: define a flag \"watch-namespaces\" that fills Cache.DefaultNamespaces", name, next[1:])
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, slices.Insert(text, at, watchFlag.Find(template)...), parser.ParseComments)
	if err != nil {
		return fmt.Errorf("correct this first: %w", err)
	}
	astutil.AddImport(positions, file, "strings")
	astutil.AddImport(positions, file, origin.Root+"/cache")
	var formatted bytes.Buffer
	if err := format.Node(&formatted, positions, file); err != nil {
		return err
	}
	return p.write(name, formatted.Bytes())
}

// useCertManagerInOverlay gives the overlay, if there is one, a certificate for the project's first webhook.
func (p *project) useCertManagerInOverlay() error {
	if !p.has(namespacesOverlay) {
		return nil
	}
	text, err := p.files.ReadFile(namespacesOverlay)
	if err != nil {
		return err
	}
	p.advice += needsCertManager
	return p.write(namespacesOverlay, bytes.Replace(text, []byte("- ../default"), []byte("- ../cert-manager"), 1))
}
