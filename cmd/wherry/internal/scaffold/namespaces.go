// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

var validNamespace = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// watchFlag is what cmd/main.go of a new project has, and that of an older one lacks.
var watchFlag = gosource.Snippet{
	Imports: map[string]string{"strings": "strings", "cache": origin.Root + "/cache"},
	Code: `flags.Func("watch-namespaces", "The namespaces to work in, separated by commas. Default: all.", func(names string) error {
	options.Cache.DefaultNamespaces = map[string]cache.Config{}
	for _, name := range strings.Fields(strings.ReplaceAll(names, ",", " ")) {
		options.Cache.DefaultNamespaces[name] = cache.Config{}
	}
	return nil
})`,
}

// AddNamespaces writes the overlay config/namespaces, which installs the operator for these namespaces with Roles only. It replaces an
// earlier one. An operator that lacks the flag --watch-namespaces gets it.
type AddNamespaces struct{ Names []string }

// Apply implements change.Verb.
func (a AddNamespaces) Apply(_ context.Context, p *project.Project) (result change.Result, err error) {
	names := strings.Fields(strings.ReplaceAll(strings.Join(a.Names, " "), ",", " "))
	slices.Sort(names)
	own, err := ownNamespace(p)
	err = cmp.Or(checkNamespaces(names), checkNamespaced(p.Config), err)
	if err != nil {
		return result, err
	}
	err = addWatchFlag(p)
	if err != nil {
		return result, err
	}
	v := project.Values{Project: p.Config.Name(), Namespaces: slices.Compact(names), OwnNamespace: own, Webhooks: p.Config.HasWebhooks()}
	result.Advice, err = writeOverlay(p, v)
	result.Advice = append(result.Advice,
		"To install it for these namespaces, which must exist: make deploy CONFIG=config/namespaces IMG=...",
		"If it was installed for all before, take its old rights away: kubectl delete clusterrolebinding "+v.Project+"-manager-rolebinding")
	if v.Webhooks {
		result.Advice = append(result.Advice, onCertManager(p, own))
	}
	return result, err
}

// writeOverlay writes config/namespaces. It keeps a copy of the files that it replaces, which the user may have edited.
func writeOverlay(p *project.Project, v project.Values) (advice []string, err error) {
	const archive = "bin/replaced-namespaces.txt"
	entries, err := project.Execute(v, "namespaces")
	var replaced txtar.Archive
	var dropped []string
	for _, entry := range entries {
		if slices.Contains(project.KustomizationNames, path.Base(entry.Name)) {
			entry.Name, _ = p.Kustomization(path.Dir(entry.Name))
		}
		if text, missing := p.Files.Read(entry.Name); missing == nil && !bytes.Equal(text, entry.Data) {
			replaced.Files = append(replaced.Files, txtar.File{Name: entry.Name, Data: text})
		}
		if former, missing := p.ReadYAML(entry.Name); missing == nil {
			for _, o := range former.Objects() {
				if o.Kind == "RoleBinding" && !slices.Contains(v.Namespaces, o.Namespace) {
					dropped = append(dropped, o.Namespace)
				}
			}
		}
		p.Files.Write(entry.Name, entry.Data)
	}
	if len(replaced.Files) == 0 {
		return nil, err
	}
	p.Files.Write(archive, txtar.Format(&replaced))
	return []string{
		"This has replaced the former overlay, with any edits of yours. " + archive + " has a copy.",
		change.Listing("The operator no longer watches these namespaces. To keep one, name it too:", dropped),
	}, nil
}

// onCertManager returns the advice for an overlay with webhooks. namespace is that of the operator.
func onCertManager(p *project.Project, namespace string) string {
	advice := "config/namespaces needs cert-manager in the cluster: " +
		"with Roles only, the operator cannot tell the API server the CA of its webhooks."
	file, err := p.ReadYAML("config/cert-manager/certificate.yaml")
	if err != nil { // the user has arranged that folder in another way
		return advice
	}
	for _, o := range file.Objects() {
		if o.Namespace != "" && o.Namespace != namespace {
			return fmt.Sprintf("%s\nconfig/cert-manager is still for the namespace %s. Write %s in its files before you deploy.",
				advice, o.Namespace, namespace)
		}
	}
	return advice
}

// tooWideForRoles returns the advice for a new cluster-scoped kind, or "" if the project has no install for some namespaces.
func tooWideForRoles(p *project.Project, kind string) string {
	if _, hasOverlay := p.Kustomization(project.NamespacesConfig); !hasOverlay {
		return ""
	}
	return kind + " is cluster-scoped, so the operator no longer works with the Roles of config/namespaces."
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
func checkNamespaced(config *project.Config) error {
	for _, r := range config.Entries() {
		k, isBuiltin := builtin(r.Kind)
		if clusterScoped := r.HasAPI() && !r.API.Namespaced || r.Core && isBuiltin && !k.namespaced; clusterScoped && r.HasController() {
			return fmt.Errorf("%s is cluster-scoped, and no Role can permit its controller to watch it: "+
				"install this operator with config/default", r.Kind)
		}
	}
	return nil
}

func ownNamespace(p *project.Project) (string, error) {
	name, _ := p.Kustomization(project.DefaultConfig)
	file, err := p.ReadYAML(name)
	if err != nil {
		return "", err
	}
	if prefix := p.Config.Name() + "-"; file.Field("namePrefix") != prefix || file.Field("namespace") == "" {
		return "", fmt.Errorf("%s needs a namespace, and the namePrefix %s, which is the projectName in PROJECT: make them agree", name, prefix)
	}
	return file.Field("namespace"), nil
}

// addWatchFlag defines the flag --watch-namespaces in cmd/main.go, unless the project has it.
func addWatchFlag(p *project.Project) error {
	files, err := p.GoFiles()
	if err != nil {
		return err
	}
	for _, file := range files {
		if slices.ContainsFunc(file.Texts(), func(text gosource.Text) bool { return text.Value == "watch-namespaces" }) {
			return nil
		}
	}
	return p.EditGo(project.Program+"/main.go", func(file *gosource.File) error { return watchFlag.InsertBeforeCall(file, "BindFlags") })
}
