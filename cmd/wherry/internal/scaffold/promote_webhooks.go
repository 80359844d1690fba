// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"fmt"
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

var webhookMarker = regexp.MustCompile(`(?m)^// ?\+kubebuilder:webhook:.*$`)

// switchWebhookMarkers changes the version of the kind's admission webhooks, and the paths and names that are made from it.
func (m *promotion) switchWebhookMarkers(text string) string {
	old := regexp.MustCompile(`\b` + m.from.Version + `\b`)
	argument := regexp.MustCompile(`\b(path|versions|name)=[^,]*`)
	return webhookMarker.ReplaceAllStringFunc(text, func(marker string) string {
		if !m.from.isCalledBy(marker) {
			return marker
		}
		return argument.ReplaceAllStringFunc(marker, func(arg string) string {
			customPath := strings.HasPrefix(arg, "path=") && !strings.HasSuffix(arg, "-"+m.from.Version+"-"+m.from.Lower)
			if customPath { // the Go code has it too
				return arg
			}
			at := old.FindAllStringIndex(arg, -1)
			if len(at) == 0 {
				return arg
			}
			last := at[len(at)-1] // the group comes before it, and may have the same word
			return arg[:last[0]] + m.to.Version + arg[last[1]:]
		})
	})
}

// isCalledBy reports whether the marker of a webhook names this version of the kind.
func (v values) isCalledBy(marker string) bool {
	has := func(key, value string) bool {
		return regexp.MustCompile(`\b` + key + `=([^,]*[;"{])?` + regexp.QuoteMeta(value) + `([,;"}/]|\s*$)`).MatchString(marker)
	}
	return has("groups", v.Group) && has("resources", v.Plural) && has("versions", v.Version)
}

// moveWebhooks moves the kind's admission webhooks to the folder of the new version. They stay where they are if they share code
// with other files there: they work in any folder.
func (m *promotion) moveWebhooks() error {
	positions := token.NewFileSet()
	files, err := m.parseAll(positions)
	if err != nil || m.keepWebhooks {
		return err
	}
	uses, err := m.usesWithin(m.from.webhookFolder())
	if err != nil {
		return err
	}
	moves := func(name string) bool { return path.Dir(name) == m.from.webhookFolder() && m.isOfKind(name) }
	if slices.ContainsFunc(uses, func(u use) bool { return moves(u.at.Filename) != moves(u.declaredIn) }) {
		m.advice += fmt.Sprintf("The webhooks use %s, but stay in %s: they share code with other files there.\n", m.to.Version, m.from.webhookFolder())
		return nil
	}
	var moved []string
	for name, file := range files {
		if moves(name) {
			moved = append(moved, declarations(positions, file)...)
			if err := m.moveWebhookFile(name); err != nil {
				return err
			}
		}
	}
	oldPackage, newPackage := m.from.Module+"/"+m.from.webhookFolder(), m.to.Module+"/"+m.to.webhookFolder()
	for name, file := range files {
		refs := slices.DeleteFunc(references(file, oldPackage), func(ref *ast.SelectorExpr) bool { return !slices.Contains(moved, ref.Sel.Name) })
		if len(refs) == 0 || moves(name) {
			continue
		}
		as := chooseImportName(file, newPackage, "webhook"+m.to.Version)
		if err := m.redirect(name, positions, file, redirection{refs, oldPackage, newPackage, as}); err != nil {
			return err
		}
	}
	return nil
}

func (m *promotion) moveWebhookFile(name string) error {
	text, err := m.files.ReadFile(name)
	if err != nil {
		return err
	}
	m.remove(name)
	inPackage := regexp.MustCompile(`(?m)(^package |^// Package | of api/|/internal/webhook/)` + m.from.Version + `(_test|\b)`)
	return m.create(path.Join(m.to.webhookFolder(), path.Base(name)), inPackage.ReplaceAll(text, []byte("${1}"+m.to.Version+"${2}")))
}
