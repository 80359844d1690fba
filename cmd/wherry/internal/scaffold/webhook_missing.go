// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// This file decides which of a kind's two admission webhooks wherry add webhook still has to write.

// bothWebhooks is what a kind gets by default.
var bothWebhooks = project.Admission{Defaulter: true, Validator: true}

// existingWebhooks describes the admission webhooks that a kind already has.
type existingWebhooks struct {
	defaulter, validator bool
	place                string // a file or directory with their code; empty if none was found
}

// missingOfOwn returns the webhooks to write for one of the project's own kinds, or an error if
// there are none.
func (a AddWebhook) missingOfOwn(p *project.Project, r resource.Resource) (project.Admission, error) {
	if !r.HasDefaultingWebhook() && !r.HasValidationWebhook() {
		return a.missing(existingWebhooks{})
	}

	existing, err := markedWebhooks(p, r.QualifiedGroup(), r.Plural)
	if err != nil {
		return project.Admission{}, err
	}
	existing.defaulter = existing.defaulter || r.HasDefaultingWebhook()
	existing.validator = existing.validator || r.HasValidationWebhook()

	switch v := p.Values(r); {
	case p.Files.Has(webhookFile(v)):
		existing.place = v.WebhookFolder()
	case existing.place != "":
		existing.place = path.Dir(existing.place)
	default:
		return project.Admission{}, fmt.Errorf("PROJECT lists webhooks for %s, but %s is missing: if you have deleted them, "+
			"remove the defaulting and validation lines from the kind's entry in PROJECT, and rerun the command", r.Kind, webhookFile(v))
	}
	return a.missing(existing)
}

// missingOfForeign is like missingOfOwn for a foreign kind. It relies on the markers alone, because
// PROJECT does not list hand-written webhooks.
func (a AddWebhook) missingOfForeign(p *project.Project, k foreignKind) (project.Admission, error) {
	existing, err := markedWebhooks(p, k.QualifiedGroup(), k.Plural)
	if err != nil {
		return project.Admission{}, err
	}
	return a.missing(existing)
}

// missing returns the webhooks that the flags ask for and the kind lacks, or an error if there are
// none.
func (a AddWebhook) missing(existing existingWebhooks) (project.Admission, error) {
	admission := project.Admission{
		Defaulter: !a.WithoutDefaulter && !existing.defaulter,
		Validator: !a.WithoutValidator && !existing.validator,
		IsSecond:  existing.defaulter || existing.validator,
	}

	switch {
	case admission == bothWebhooks && a.NamesOne:
		return admission, errors.New("both webhooks are added by default: for only the validator, pass --defaulting=false, " +
			"for only the defaulter, pass --validation=false, and for both, omit the flag")
	case admission.Defaulter || admission.Validator:
		return admission, nil
	case !existing.defaulter:
		return admission, fmt.Errorf("%s already has a validator: edit it in %s, or omit --defaulting=false to add a defaulter",
			a.Kind, existing.place)
	case !existing.validator:
		return admission, fmt.Errorf("%s already has a defaulter: edit it in %s, or omit --validation=false to add a validator",
			a.Kind, existing.place)
	default:
		return admission, fmt.Errorf("%s already has webhooks: edit them in %s", a.Kind, existing.place)
	}
}

// markedWebhooks returns the webhooks whose markers name the resource. As in PROJECT, the core
// group is called "core".
func markedWebhooks(p *project.Project, group, plural string) (existing existingWebhooks, err error) {
	files, err := p.GoFiles()
	for _, file := range files {
		for _, marker := range file.Markers("webhook") {
			groups := marker.Values("groups")
			impliesCore := len(groups) == 0 && group == "core"
			inGroup := slices.Contains(groups, group) || impliesCore
			if !inGroup || !slices.Contains(marker.Values("resources"), plural) {
				continue
			}

			existing.place = cmp.Or(existing.place, file.Name)
			if slices.Contains(marker.Values("mutating"), "true") {
				existing.defaulter = true
			} else {
				existing.validator = true
			}
		}
	}
	return existing, err
}
