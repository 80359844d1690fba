// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rescaffold

import (
	"bytes"
	"maps"
	"regexp"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/scaffold"
)

// This file lists the changes to the scaffold that an existing project should not receive. Each
// function withholds one change by editing the old scaffold (base) or the new one (fresh), so that
// the two agree on it. Hashes such as 71265eb identify early releases, which had no number.

// withholdChanges returns the changes from base to fresh that the project should receive. It does
// not modify its arguments.
func (m *Merge) withholdChanges(base, fresh scaffold.Base) *changeSet {
	base, fresh = maps.Clone(base), maps.Clone(fresh)
	withholdOwnLines(base, fresh)
	withholdCoreGroup(base, fresh)
	withholdFlagVariables(base, fresh)
	withholdCPULimit(base, fresh)
	withholdScaleRule(base, fresh)
	m.withholdDataVariable(base, fresh)
	m.withholdDockerfileNotice(base, fresh)
	m.withholdImageWarning(base, fresh)
	return &changeSet{base: base, fresh: fresh}
}

// ownLines match the lines of cmd/main.go that an upgrade must leave to the user, because their
// reconcilers depend on them. The patterns cover the scaffolds of all releases.
var ownLines = []*regexp.Regexp{
	// The fields of the reconciler, which include a Recorder in release 71265eb:
	//
	//	(&controller.BackupReconciler{Client: mgr.GetClient()}
	regexp.MustCompile(`\(&controller\.\w+Reconciler\{[^}]*\}`),

	// The permission for that Recorder, with the comment above it:
	//
	//	// What every operator needs ...
	//	// +kubebuilder:rbac:groups="",resources=events,...
	regexp.MustCompile(`(?m)^// What every operator needs.*\n// \+kubebuilder:rbac:.*resources=events.*$`),

	// The client's cache options, with the comments above them. They determine which writes are sent
	// and which kinds are cached, and a field index stops working if its kind is no longer cached.
	//
	//	options.Client.Cache = &client.CacheOptions{...}
	regexp.MustCompile(`(?m)^(\t//.*\n)*\toptions\.Client\.Cache = .*$`),
}

// withholdOwnLines keeps the merge from touching the lines that ownLines match. The other functions
// in this file remove a change from fresh. This one copies the new lines into base instead, so that
// the merge sees no difference and the project keeps its own version.
func withholdOwnLines(base, fresh scaffold.Base) {
	for _, pattern := range ownLines {
		if text := pattern.Find(fresh[mainFile]); text != nil {
			base[mainFile] = pattern.ReplaceAllLiteral(base[mainFile], text)
		}
	}
}

// coreGroup matches the import of the core API group in cmd/main.go, and its line in the scheme:
//
//	corev1 "k8s.io/api/core/v1"
//	utilruntime.Must(corev1.AddToScheme(scheme))
var coreGroup = regexp.MustCompile(`(?m)^\t(corev1 "k8s.io/api/core/v1"|utilruntime\.Must\(corev1\.AddToScheme\(scheme\)\))\n`)

// withholdCoreGroup withholds the core API group from a project created by release 71265eb. If the
// project needs the group, it already imports it elsewhere in the file, and a second import would
// not compile.
func withholdCoreGroup(base, fresh scaffold.Base) {
	if !coreGroup.Match(base[mainFile]) {
		fresh[mainFile] = coreGroup.ReplaceAll(fresh[mainFile], nil)
	}
}

// flagVariables matches the declarations of the flags' variables in cmd/main.go, with the blank
// line above them:
//
//	var hooks webhook.Options
//	var logs zap.Options
//	...
var flagVariables = regexp.MustCompile(`\n\tvar hooks .*\n(\tvar .*\n)+`)

// withholdFlagVariables keeps the flag variables on one line in a project from before 0.13.0.
// Splitting the line fixes nothing, and would conflict with edits to the cache options just above
// it.
func withholdFlagVariables(base, fresh scaffold.Base) {
	const oneLine = "\thooks, logs, http2, manifests := webhook.Options{}, zap.Options{}, false, \"\"\n"
	if !flagVariables.Match(base[mainFile]) {
		fresh[mainFile] = flagVariables.ReplaceAllLiteral(fresh[mainFile], []byte(oneLine))
	}
}

// withholdCPULimit withholds the CPU limit from an operator that has been running without one. The
// limit exists for namespaces with a quota, and could throttle a busy operator.
func withholdCPULimit(base, fresh scaffold.Base) {
	const name, limit = "config/manager/manager.yaml", `limits: {cpu: "1", `
	if base[name] != nil && !bytes.Contains(base[name], []byte(limit)) {
		fresh[name] = bytes.Replace(fresh[name], []byte(limit), []byte("limits: {"), 1)
	}
}

// dockerfileNotice matches the comment that has opened the Dockerfile since release 0.16.0,
// including the blank line after it:
//
//	# make image and the release workflow ignore this file. ...
var dockerfileNotice = regexp.MustCompile(`^# make image .*\n(#.*\n)*\n`)

// withholdDockerfileNotice withholds dockerfileNotice if the user has changed the file's first
// line. A comment is not worth a conflict, and Docker ignores a syntax directive that follows a
// comment.
func (m *Merge) withholdDockerfileNotice(base, fresh scaffold.Base) {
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
	// renderRecipe matches the render target and captures its recipe.
	renderRecipe = regexp.MustCompile(`(?m)^render:.*((?:\n\t.*)+\n)`)
	// imageWarning matches the recipe's warning about an ignored IMG, added in release 0.17.0: the
	// part of its awk program from { hasPods = 1 } to "cat >&2".
	imageWarning = regexp.MustCompile(`(?m)^\t.*hasPods = 1.*\n(\t.*\n)*?\t.*"cat >&2".*\n`)
)

// withholdImageWarning withholds imageWarning if the user has edited the recipe. A warning is not
// worth a conflict, and would be wrong for a recipe that sets the image in another way.
func (m *Merge) withholdImageWarning(base, fresh scaffold.Base) {
	const name = "Makefile"
	own, err := m.project.Files.Read(name)
	if err != nil || imageWarning.Match(base[name]) || imageWarning.Match(own) {
		return
	}

	if recipe := renderRecipe.FindSubmatch(base[name]); recipe != nil && !bytes.Contains(own, recipe[1]) {
		fresh[name] = imageWarning.ReplaceAll(fresh[name], nil)
	}
}

// scaleRule matches the editor role's rule that allows kubectl scale, a list item such as
// {apiGroups: ["storage.acme.io"], resources: ["backups/scale"], verbs: [get, update, patch]}.
var scaleRule = regexp.MustCompile(`(?m)^- \{apiGroups: .*/scale"\].*\n`)

// withholdScaleRule withholds scaleRule from an existing role. A deployer can grant only
// permissions that it holds itself, so widening the role could break make deploy.
func withholdScaleRule(base, fresh scaffold.Base) {
	for name, text := range fresh {
		if isUserRoles(name) && base[name] != nil && !scaleRule.Match(base[name]) {
			fresh[name] = scaleRule.ReplaceAll(text, nil)
		}
	}
}
