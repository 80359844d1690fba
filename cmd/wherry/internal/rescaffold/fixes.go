// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// This file handles the scaffold changes that a plain three-way merge would get wrong. The keep
// functions withhold a change, by making the old scaffold (base) and the new one (fresh) agree on
// it. The fix methods apply a change directly. Hashes such as 71265eb identify early releases.

const (
	mainFile   = project.Program + "/main.go"
	rbacConfig = "config/rbac"
	caRole     = "webhook-ca-editor-role"
	caBinding  = rbacConfig + "/webhook_ca_binding.yaml"
)

// ownLines match the lines of cmd/main.go that the user's reconcilers depend on, in the scaffolds
// of all releases.
var ownLines = []*regexp.Regexp{
	// The fields of the reconciler, which include a Recorder in release 71265eb.
	regexp.MustCompile(`\(&controller\.\w+Reconciler\{[^}]*\}`),
	// The permission for that Recorder.
	regexp.MustCompile(`(?m)^// What every operator needs.*\n// \+kubebuilder:rbac:.*resources=events.*$`),
	// The client's cache options, which decide which writes are sent and which kinds are cached. A
	// field index stops working if its kind is no longer cached.
	regexp.MustCompile(`(?m)^(\t//.*\n)*\toptions\.Client\.Cache = .*$`),
}

// keepOwnLines copies the ownLines of fresh into base. The merge then sees no change in them, and
// keeps the project's version.
func keepOwnLines(base, fresh scaffold.Base) {
	for _, pattern := range ownLines {
		if text := pattern.Find(fresh[mainFile]); text != nil {
			base[mainFile] = pattern.ReplaceAllLiteral(base[mainFile], text)
		}
	}
}

// coreGroup matches the import of the core API group in cmd/main.go, and its line in the scheme.
var coreGroup = regexp.MustCompile(`(?m)^\t(corev1 "k8s.io/api/core/v1"|utilruntime\.Must\(corev1\.AddToScheme\(scheme\)\))\n`)

// keepScheme withholds the core API group from a project of release 71265eb. If such a project
// needs the group, it has added it elsewhere in the file, and a second import would not compile.
func keepScheme(base, fresh scaffold.Base) {
	if !coreGroup.Match(base[mainFile]) {
		fresh[mainFile] = coreGroup.ReplaceAll(fresh[mainFile], nil)
	}
}

// flagVariables matches the declarations of the flags' variables in cmd/main.go.
var flagVariables = regexp.MustCompile(`\n\tvar hooks .*\n(\tvar .*\n)+`)

// keepFlagVariables leaves those variables on one line in a project from before 0.13.0. Splitting
// the line fixes nothing, and would conflict with edits of the cache options just above it.
func keepFlagVariables(base, fresh scaffold.Base) {
	const oneLine = "\thooks, logs, http2, manifests := webhook.Options{}, zap.Options{}, false, \"\"\n"
	if !flagVariables.Match(base[mainFile]) {
		fresh[mainFile] = flagVariables.ReplaceAllLiteral(fresh[mainFile], []byte(oneLine))
	}
}

// keepCPUUnlimited does not give a CPU limit to an operator that has run without one. The limit is
// for namespaces with a quota, and could slow down a busy operator.
func keepCPUUnlimited(base, fresh scaffold.Base) {
	const name, limit = "config/manager/manager.yaml", `limits: {cpu: "1", `
	if base[name] != nil && !bytes.Contains(base[name], []byte(limit)) {
		fresh[name] = bytes.Replace(fresh[name], []byte(limit), []byte("limits: {"), 1)
	}
}

// dockerfileNotice matches the comment that the Dockerfile begins with since release 0.16.0.
var dockerfileNotice = regexp.MustCompile(`^# make image .*\n(#.*\n)*\n`)

// keepDockerfileStart withholds dockerfileNotice if the user has changed how the file begins. A
// comment is not worth a conflict, and Docker ignores a syntax directive that follows one.
func (m *Merge) keepDockerfileStart(base, fresh scaffold.Base) {
	const name = "Dockerfile"
	own, _ := m.project.Files.Read(name) // a deleted file needs no notice either
	if base[name] == nil || dockerfileNotice.Match(base[name]) || dockerfileNotice.Match(own) {
		return
	}

	firstLine, _, _ := bytes.Cut(base[name], []byte("\n"))
	ownFirstLine, _, _ := bytes.Cut(own, []byte("\n"))
	if !bytes.Equal(ownFirstLine, firstLine) {
		fresh[name] = dockerfileNotice.ReplaceAll(fresh[name], nil)
	}
}

var (
	// renderRecipe matches the recipe of make render, as its group.
	renderRecipe = regexp.MustCompile(`(?m)^render:.*((?:\n\t.*)+\n)`)
	// imageWarning matches the lines of that recipe that warn of an ignored IMG, since release 0.17.0.
	imageWarning = regexp.MustCompile(`(?m)^\t.*hasPods = 1.*\n(\t.*\n)*?\t.*"cat >&2".*\n`)
)

// keepOwnRender withholds imageWarning if the user has edited the recipe. A warning is not worth a
// conflict, and would be wrong for a recipe that sets the image in another way.
func (m *Merge) keepOwnRender(base, fresh scaffold.Base) {
	const name = "Makefile"
	own, err := m.project.Files.Read(name)
	if err != nil || imageWarning.Match(base[name]) || imageWarning.Match(own) {
		return
	}

	if recipe := renderRecipe.FindSubmatch(base[name]); recipe != nil && !bytes.Contains(own, recipe[1]) {
		fresh[name] = imageWarning.ReplaceAll(fresh[name], nil)
	}
}

// scaleRule matches the rule of an editor role that allows kubectl scale.
var scaleRule = regexp.MustCompile(`(?m)^- \{apiGroups: .*/scale"\].*\n`)

// keepEditorRules withholds scaleRule from an existing role. A deployer can grant only the
// permissions that it has, so make deploy could fail with the wider role.
func keepEditorRules(base, fresh scaffold.Base) {
	for name, text := range fresh {
		if isUserRoles(name) && base[name] != nil && !scaleRule.Match(base[name]) {
			fresh[name] = scaleRule.ReplaceAll(text, nil)
		}
	}
}

// fixUserRoles adds viewer and editor roles for each kind to a project that predates release
// 64172a7. A plain merge would add them only for the project's first kind.
func (m *Merge) fixUserRoles() error {
	// The metrics reader role was introduced together with the user roles.
	if m.base[rbacConfig+"/metrics_reader_role.yaml"] != nil {
		return nil
	}

	for _, name := range m.fresh.Names() {
		if !isUserRoles(name) {
			continue
		}
		_, err := m.takeFromFresh(name)
		if err != nil {
			return err
		}
	}

	for _, r := range m.project.Config.Own() {
		err := m.addFromTemplate(m.project.Values(r), "kind", isUserRoles)
		if err != nil {
			return err
		}
	}
	return nil
}

func isUserRoles(name string) bool {
	return path.Dir(name) == rbacConfig && strings.HasSuffix(name, "_roles.yaml")
}

// caMarker matches the RBAC markers that allow writing a webhook's CA bundle, as releases up to
// 64172a7 wrote them. Its groups are the marker without its verbs, and the resource name.
var caMarker = regexp.MustCompile(`(?m)^(// \+kubebuilder:rbac:groups=[\w.]+,` +
	`resources=(?:(?:mutating|validating)webhookconfigurations|customresourcedefinitions),` +
	`resourceNames=([^,\s]+)),verbs=get;patch(?:;watch)?$`)

// movedMarker is the replacement for caMarker that assigns the permission to caRole.
const movedMarker = "$1,verbs=get;patch;watch,roleName=" + caRole

// moveMarkers assigns the CA markers for the named objects to caRole. A marker for any other object
// was written by the user, and stays because it is needed even with cert-manager.
func moveMarkers(text []byte, names []string) []byte {
	return caMarker.ReplaceAllFunc(text, func(marker []byte) []byte {
		if name := caMarker.FindSubmatch(marker)[2]; !slices.Contains(names, string(name)) {
			return marker
		}
		return caMarker.ReplaceAll(marker, []byte(movedMarker))
	})
}

// namesWithCA returns the names of the project's webhook configurations and CRDs.
func (m *Merge) namesWithCA() (names []string) {
	prefix := m.project.Config.Name() + "-"
	name, _ := m.project.Kustomization(project.DefaultConfig)
	kustomization, err := m.project.ReadYAML(name)
	if err == nil { // the default kustomization may be gone, if the user deploys another one
		prefix = kustomization.Field("namePrefix")
	}

	for _, r := range m.project.Config.Own() {
		names = append(names, r.Plural+"."+r.QualifiedGroup())
	}
	return append(names, prefix+"defaulting", prefix+"validation")
}

// fixCARole moves the permissions to write CA bundles into caRole, which config/cert-manager
// empties. A plain merge would miss the markers that wherry add webhook and wherry add version have
// inserted.
func (m *Merge) fixCARole() error {
	if bytes.Contains(m.base["config/cert-manager/kustomization.yaml"], []byte(caRole)) {
		return nil // the base already has this fix
	}

	// Keep the markers and the binding out of the plain merge.
	m.base[mainFile] = caMarker.ReplaceAll(m.base[mainFile], []byte(movedMarker))
	binding := m.fresh[caBinding]
	_, err := m.takeFromFresh(caBinding)
	if err != nil {
		return err
	}

	// If the binding cannot be added, moving the markers would cost the operator its permissions.
	if _, canBind := m.project.Kustomization(rbacConfig); !canBind {
		if binding != nil {
			m.miss(caBinding, nil, binding)
		}
		return nil
	}

	files, err := m.project.GoFolder(project.Program)
	if err != nil {
		return err
	}
	hasRole := false
	for _, file := range files {
		text := moveMarkers(file.Bytes(), m.namesWithCA())
		m.project.Files.Write(file.Name, text)
		hasRole = hasRole || bytes.Contains(text, []byte("roleName="+caRole))
	}

	if !hasRole {
		return nil
	}
	return m.addFromTemplate(project.Values{}, "ca_role", func(name string) bool { return name == caBinding })
}

// addFromTemplate renders a template and adds the wanted files to the project, each as a resource
// of the kustomization in its directory.
func (m *Merge) addFromTemplate(v project.Values, template string, wanted func(name string) bool) error {
	v.FlowStyle = m.base.HasFlowStyle()
	entries, err := project.Execute(v, template)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		if !wanted(entry.Name) {
			continue
		}
		err := m.add(entry.Name, entry.Data, true)
		if err != nil {
			return err
		}
	}
	return nil
}
