// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// AddWebhook adds a defaulting and a validating webhook to a kind, or the one that it still lacks.
// The API server calls them for all versions of the kind.
type AddWebhook struct {
	Kind string
	// Group disambiguates kinds with the same name. If both Group and Package are empty, the project's
	// own kind is preferred.
	Group string
	// At most one of WithoutDefaulter and WithoutValidator may be set.
	WithoutDefaulter, WithoutValidator bool
	// NamesOne is set if the user has passed the flag of only one webhook. In kubebuilder, that
	// selects only this webhook, so the command refuses to add both.
	NamesOne bool

	// The remaining fields describe a kind of another module, as in AddController.
	Package, Plural string
	ClusterScoped   bool
	Progress        io.Writer
}

// Apply implements change.Verb.
func (a AddWebhook) Apply(ctx context.Context, p *project.Project) (result change.Result, err error) {
	if a.WithoutDefaulter && a.WithoutValidator {
		return result, errors.New("--defaulting=false and --validation=false leave no webhook to add: omit one of them")
	}

	name := project.GroupKind(a.Kind, a.Group)
	if a.Package != "" || a.Plural != "" || a.ClusterScoped || len(p.Config.Versions(name)) == 0 {
		return a.applyToForeign(ctx, p)
	}

	r, err := p.Stored(name)
	if err != nil {
		return result, err
	}
	admission, admissionErr := a.missingOfOwn(p, r)
	err = cmp.Or(checkDeclared(p, r), admissionErr, p.CheckModule())
	if err != nil {
		return result, err
	}

	advice, err := addWebhook(p, r, p.Values(r), admission)
	return change.Result{Advice: []string{advice}}, err
}

// addWebhook writes and enables the admission webhooks of one of the project's own kinds.
func addWebhook(p *project.Project, r resource.Resource, v project.Values, admission project.Admission) (advice string, err error) {
	v.Admission = admission
	err = project.Render(p, v, "webhook")
	if err != nil {
		return "", err
	}
	return serveAdmission(p, r, v)
}

// serveAdmission enables the operator's webhook server, and records in PROJECT that r has the
// webhooks of v.Admission.
func serveAdmission(p *project.Project, r resource.Resource, v project.Values) (advice string, err error) {
	advice, err = ServeWebhooks(p, v)
	if err != nil {
		return "", err
	}
	r.Webhooks = &resource.Webhooks{WebhookVersion: "v1", Defaulting: v.Admission.Defaulter, Validation: v.Admission.Validator}
	return advice, p.Config.Record(r)
}

// ServeWebhooks sets up the Service, the port and the certificate that the operator needs to serve
// webhooks. It does nothing if PROJECT already lists a webhook.
func ServeWebhooks(p *project.Project, v project.Values) (advice string, err error) {
	if p.Config.HasWebhooks() {
		return "", nil
	}

	name, _ := p.Kustomization(project.DefaultConfig)
	defaultConfig, err := p.ReadYAML(name)
	if err != nil {
		return "", err
	}
	v.Prefix = defaultConfig.Field("namePrefix")
	v.WebhookPatch, err = findWebhookPatch(p)
	if err != nil {
		return "", err
	}

	templates := []string{"webhook_manifests", "serving"}
	// The role may be left over from a webhook that the user has removed.
	if !p.Files.Has("config/rbac/webhook_ca_binding.yaml") {
		templates = append(templates, "ca_role")
	}
	err = project.Render(p, v, templates...)
	if _, hasOverlay := p.Kustomization(project.NamespacesConfig); err != nil || !hasOverlay {
		return "", err
	}

	// The Roles in config/namespaces don't allow the operator to publish its own CA, so base that
	// overlay on config/cert-manager.
	return certManagerAdvice(p, defaultConfig.Field("namespace")),
		p.EditKustomization(project.NamespacesConfig, func(k yamlsource.Kustomization) error {
			return k.Replace("../default", "../cert-manager")
		})
}

// findWebhookPatch returns the name of the patch in config/default that sets the operator's webhook
// port.
func findWebhookPatch(p *project.Project) (string, error) {
	const defaultName = "manager_webhook_patch.yaml"
	if p.Files.Has(path.Join(project.DefaultConfig, defaultName)) {
		return defaultName, nil
	}

	// The user may have renamed the file, so look for the flag that it sets.
	names, _ := p.Files.List(project.DefaultConfig) // the caller has just read from there
	for _, name := range names {
		file, err := p.ReadYAML(name)
		if err != nil || slices.Contains(project.KustomizationNames, path.Base(name)) {
			continue
		}
		for _, text := range file.Texts() {
			if strings.HasPrefix(text, "--webhook-port") {
				return path.Base(name), nil
			}
		}
	}
	return "", fmt.Errorf("%s/%s, which enables the webhooks, is missing: copy it from a new project, and rerun the command",
		project.DefaultConfig, defaultName)
}
