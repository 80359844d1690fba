// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

const webhookMarker = "webhook"

// matchesVersion reports whether a webhook marker applies to v's group, version and resource, or to
// one of its subresources.
func matchesVersion(marker gosource.Marker, v project.Values) bool {
	forKind := slices.ContainsFunc(marker.Values("resources"), func(name string) bool { return strings.HasPrefix(name+"/", v.Plural+"/") })
	return forKind && slices.Contains(marker.Values("groups"), v.Group) && slices.Contains(marker.Values("versions"), v.Version)
}

// switchWebhookMarkers updates the version in the markers of the kind's admission webhooks, and in
// the URL paths derived from it. The advice lists the user's manifests that still have an old path.
//
// The webhooks keep their names, because cert-manager's CA injector co-owns each webhook by name.
// After a rename, server-side apply would leave an invalid stub under the old name.
func (p promotion) switchWebhookMarkers() (advice string, err error) {
	manifests, err := readManifests(p.project)
	if err != nil {
		return "", err
	}
	files, err := p.project.GoFiles()
	if err != nil {
		return "", err
	}

	// switchValue returns the new value, and also notes the manifests that mention a changed path.
	var stalePaths []string
	switchValue := func(marker gosource.Marker, key, value string) string {
		newValue := p.switchedValue(marker, key, value)
		for name, text := range manifests {
			if key == "path" && newValue != value && hasWord(string(text), strings.TrimPrefix(value, "/")) {
				stalePaths = append(stalePaths, name+": "+value+" is now "+newValue)
			}
		}
		return newValue
	}

	for _, file := range slices.DeleteFunc(files, func(file *gosource.File) bool { return p.isTiedToVersion(file.Name) }) {
		err := file.EditMarkers(webhookMarker, switchValue)
		if err != nil {
			return "", err
		}
		p.project.Files.Write(file.Name, file.Bytes())
	}
	return change.Listing("These files still use an old webhook path. Update them before you deploy:", stalePaths), nil
}

// switchedValue returns the value that an argument of a webhook marker has after the promotion.
func (p promotion) switchedValue(marker gosource.Marker, key, value string) string {
	if !matchesVersion(marker, p.from) {
		return value
	}

	// Change a path only if it has the default form. A custom path also appears in the Go code, and
	// the two must keep matching.
	prefix, isDefaultPath := strings.CutSuffix(value, "-"+p.from.Version+"-"+p.from.Lower)
	switch {
	case key == "versions" && value == p.from.Version:
		return p.to.Version
	case key == "path" && isDefaultPath:
		return prefix + "-" + p.to.Version + "-" + p.to.Lower
	}
	return value
}

// moveWebhooks moves the kind's admission webhooks to the new version's directory. If they share
// code with other files in the old directory, moving them would break the build, so it leaves them
// there and says so in the advice. This is harmless, because webhooks work from any directory.
func (p promotion) moveWebhooks() (advice string, err error) {
	files, err := p.project.GoFolder(p.from.WebhookFolder())
	if err != nil || p.keepWebhooks {
		return "", err
	}

	isSharedCode := func(u gosource.Use) bool { return p.isNamedAfterKind(u.File) != p.isNamedAfterKind(u.DeclaredIn) }
	if slices.ContainsFunc(gosource.Uses(files), isSharedCode) {
		return fmt.Sprintf("The webhooks use %s, but remain in %s because they share code with other files there.",
			p.to.Version, p.from.WebhookFolder()), nil
	}

	var movedNames []string
	for _, file := range files {
		if !p.isNamedAfterKind(file.Name) {
			continue
		}
		movedNames = append(movedNames, file.Declarations()...)
		err := p.moveWebhookFile(file)
		if err != nil {
			return "", err
		}
	}
	return "", p.followWebhooks(movedNames)
}

// moveWebhookFile moves one file, and updates its package clause and package comment.
func (p promotion) moveWebhookFile(file *gosource.File) error {
	name := path.Join(p.to.WebhookFolder(), path.Base(file.Name))
	pkg := p.to.Version
	if strings.HasSuffix(file.Package(), "_test") {
		pkg += "_test"
	}

	p.project.Files.Remove(file.Name)
	p.project.Files.SaveLike(name, file.Name)
	return inOrder(
		func() error { return file.SetPackage(pkg) },
		func() error {
			return file.ReplaceInComments("Package "+p.from.Version+" ", "Package "+p.to.Version+" ")
		},
		func() error {
			return file.ReplaceInComments(" of "+p.from.APIFolder()+".", " of "+p.to.APIFolder()+".")
		},
		func() error { return p.project.CreateGo(name, file) },
	)
}

// followWebhooks updates the code that uses the moved webhooks, such as cmd/main.go. It redirects
// all references to movedNames to the webhook package of the new version.
func (p promotion) followWebhooks(movedNames []string) error {
	files, err := p.project.GoFiles()
	if err != nil {
		return err
	}

	for _, file := range files {
		move := gosource.Move{From: p.from.WebhookPackage(), To: p.to.WebhookPackage()}
		move.As = file.ChooseImportName(move.To, p.to.WebhookAlias())
		err := file.Redirect(move, func(ref gosource.Reference) bool { return slices.Contains(movedNames, ref.Name) })
		if err != nil {
			return err
		}
		p.project.Files.Write(file.Name, file.Bytes())
	}
	return nil
}
