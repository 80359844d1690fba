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

// watchFlag defines the --watch-namespaces flag. New projects already have this code in
// cmd/main.go, and addWatchFlag puts it back if the user has removed it.
var watchFlag = gosource.Snippet{
	Imports: map[string]string{"strings": "strings", "cache": origin.Root + "/cache"},
	Code: `flags.Func("watch-namespaces", "The namespaces to work in, separated by commas. Default: all.", func(names string) error {
	options.Cache.DefaultNamespaces = map[string]cache.Config{}
	for name := range strings.FieldsSeq(strings.ReplaceAll(names, ",", " ")) {
		options.Cache.DefaultNamespaces[name] = cache.Config{}
	}
	return nil
})`,
}

// clusterIDAdvice is for an operator with the flag of the template external.
const clusterIDAdvice = "With Roles only, the operator cannot read the UID of the Namespace kube-system, " +
	"which marks this cluster's resources at the provider.\n" +
	"Pass it as --cluster-id, separately for each cluster and never in shared manifests: " +
	"kubectl get namespace kube-system -o jsonpath='{.metadata.uid}'"

// AddNamespaces writes the config/namespaces overlay, which installs the operator for the given
// namespaces with Roles instead of ClusterRoles. It replaces any existing overlay, and adds the
// --watch-namespaces flag if the operator lacks it.
type AddNamespaces struct{ Names []string }

// Apply implements change.Verb.
func (a AddNamespaces) Apply(_ context.Context, p *project.Project) (result change.Result, err error) {
	// Each argument may itself be a comma-separated list.
	names := strings.Fields(strings.ReplaceAll(strings.Join(a.Names, " "), ",", " "))
	slices.Sort(names)
	operatorNamespace, err := ownNamespace(p)
	err = cmp.Or(checkNamespaces(names), checkNamespaced(p.Config), err)
	if err != nil {
		return result, err
	}

	files, err := p.GoFiles()
	if err != nil {
		return result, err
	}
	err = addWatchFlag(p, files)
	if err != nil {
		return result, err
	}

	v := project.Values{
		Project:      p.Config.Name(),
		Namespaces:   slices.Compact(names),
		OwnNamespace: operatorNamespace,
		Webhooks:     p.Config.HasWebhooks(),
	}
	result.Advice, err = writeOverlay(p, v)
	result.Advice = append(result.Advice,
		"To deploy the operator for these namespaces, which must already exist: make deploy CONFIG=config/namespaces IMG=...")
	if usesReconciler(files) || hasText(files, "cluster-id") {
		result.Advice = append(result.Advice, clusterIDAdvice)
	}
	if v.Webhooks {
		result.Advice = append(result.Advice, certManagerAdvice(p, operatorNamespace))
	}
	return result, err
}

// writeOverlay writes config/namespaces. The user may have edited an existing overlay, so
// writeOverlay saves a copy of each file that it changes. The advice then says where the copy is,
// and lists the namespaces that are no longer watched.
func writeOverlay(p *project.Project, v project.Values) (advice []string, err error) {
	const archive = "bin/replaced-namespaces.txt"
	entries, err := project.Execute(v, "namespaces") // on error, there are no entries

	var backup txtar.Archive
	var droppedNamespaces []string
	for _, entry := range entries {
		// Keep the file name of an existing kustomization, which may be kustomization.yml.
		if slices.Contains(project.KustomizationNames, path.Base(entry.Name)) {
			entry.Name, _ = p.Kustomization(path.Dir(entry.Name))
		}

		if text, readErr := p.Files.Read(entry.Name); readErr == nil && !bytes.Equal(text, entry.Data) {
			backup.Files = append(backup.Files, txtar.File{Name: entry.Name, Data: text})
		}

		// The old RoleBindings show which namespaces the operator has watched so far.
		if oldFile, readErr := p.ReadYAML(entry.Name); readErr == nil {
			for _, o := range oldFile.Objects() {
				if o.Kind == "RoleBinding" && !slices.Contains(v.Namespaces, o.Namespace) {
					droppedNamespaces = append(droppedNamespaces, o.Namespace)
				}
			}
		}

		p.Files.Write(entry.Name, entry.Data)
	}

	if len(backup.Files) == 0 {
		return nil, err
	}
	p.Files.Write(archive, txtar.Format(&backup))
	return []string{
		"The previous overlay was replaced, including any edits that you made. " + archive + " has a copy.",
		change.Listing("The operator no longer watches these namespaces. To keep one, add it to the arguments:", droppedNamespaces),
	}, nil
}

// certManagerAdvice returns the advice for a project that has both config/namespaces and webhooks.
// namespace is the operator's namespace.
func certManagerAdvice(p *project.Project, namespace string) string {
	advice := "config/namespaces needs cert-manager in the cluster: " +
		"with Roles only, the operator cannot inject its CA bundle into the webhook configurations."

	file, err := p.ReadYAML("config/cert-manager/certificate.yaml")
	if err != nil { // the user may have reorganized that directory
		return advice
	}

	for _, o := range file.Objects() {
		if o.Namespace != "" && o.Namespace != namespace {
			return fmt.Sprintf("%s\nconfig/cert-manager still uses the namespace %s. Change it to %s in those files before you deploy.",
				advice, o.Namespace, namespace)
		}
	}
	return advice
}

// tooWideForRoles returns a warning that a new cluster-scoped kind does not work with
// config/namespaces, or "" if the project has no such overlay.
func tooWideForRoles(p *project.Project, kind string) string {
	if _, hasOverlay := p.Kustomization(project.NamespacesConfig); !hasOverlay {
		return ""
	}
	return kind + " is cluster-scoped, so the operator no longer works with the Roles in config/namespaces."
}

func checkNamespaces(names []string) error {
	if len(names) == 0 {
		return errors.New("NAMESPACE is missing: specify one or more, such as team-a team-b")
	}
	for _, name := range names {
		if !validNamespace.MatchString(name) {
			return fmt.Errorf("%q is not a valid namespace name: use at most 63 lowercase letters, digits and dashes", name)
		}
	}
	return nil
}

// checkNamespaced returns an error if PROJECT lists a controller for a cluster-scoped kind, because
// a Role cannot permit watching such a kind. Kinds from other modules always pass, because PROJECT
// does not record their scope.
func checkNamespaced(config *project.Config) error {
	for _, r := range config.Entries() {
		k, isBuiltin := builtin(r.Kind)
		isOwnClusterKind := r.HasAPI() && !r.API.Namespaced
		isBuiltinClusterKind := r.Core && isBuiltin && !k.namespaced
		isClusterScoped := isOwnClusterKind || isBuiltinClusterKind
		if isClusterScoped && r.HasController() {
			return fmt.Errorf("%s is cluster-scoped, so a Role cannot allow its controller to watch it: "+
				"install this operator with config/default", r.Kind)
		}
	}
	return nil
}

// ownNamespace returns the namespace that config/default sets for the operator. It also requires
// the standard namePrefix, because the overlay selects objects by their prefixed names.
func ownNamespace(p *project.Project) (string, error) {
	name, _ := p.Kustomization(project.DefaultConfig)
	file, err := p.ReadYAML(name)
	if err != nil {
		return "", err
	}

	if prefix := p.Config.Name() + "-"; file.Field("namePrefix") != prefix || file.Field("namespace") == "" {
		return "", fmt.Errorf("%s must set namespace, and namePrefix must be %q to match projectName in PROJECT",
			name, prefix)
	}
	return file.Field("namespace"), nil
}

// addWatchFlag defines the --watch-namespaces flag in cmd/main.go, unless the flag's name already
// appears as a string in any Go file.
func addWatchFlag(p *project.Project, files []*gosource.File) error {
	if hasText(files, "watch-namespaces") {
		return nil
	}
	return p.EditGo(project.Program+"/main.go", func(file *gosource.File) error { return watchFlag.InsertBeforeCall(file, "BindFlags") })
}

// hasText reports whether one of the files has a string literal with the value.
func hasText(files []*gosource.File, value string) bool {
	return slices.ContainsFunc(files, func(file *gosource.File) bool {
		return slices.ContainsFunc(file.Texts(), func(text gosource.Text) bool { return text.Value == value })
	})
}
