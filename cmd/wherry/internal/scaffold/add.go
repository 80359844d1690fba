// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// An Addition changes a project in memory.
type Addition func(*project) error

// Add makes an addition to the project that dir is in, and generates its manifests. If it fails, the files are as they were.
func Add(ctx context.Context, out io.Writer, dir string, add Addition) error {
	return change(ctx, out, dir, "added", add)
}

// lacksKeep reports whether the project in dir cannot import package keep, which came together with TrackReads. The project may use an
// older Wherry than this command, or have a vendor folder without the package.
func lacksKeep(ctx context.Context, dir string) bool {
	_, err := tool.Run(ctx, dir, "go", "list", origin.Root+"/controller/keep")
	return err != nil
}

// Kind adds a kind with its controller. An empty version means that of the first kind, an empty plural the regular one.
func Kind(kind, plural, version string, namespaced bool) Addition {
	return func(p *project) error {
		gvk := p.resources[0].GVK
		gvk.Kind, gvk.Version = kind, cmp.Or(version, gvk.Version)
		if err := cmp.Or(checkKind(kind), checkPlural(plural), checkVersion(gvk.Version)); err != nil {
			return err
		}
		r := newResource(gvk, plural, namespaced)
		for _, other := range p.resources {
			// The API server does not serve a kind whose singular or plural is either name of another.
			if taken := []string{strings.ToLower(other.Kind), other.Plural}; slices.Contains(taken, strings.ToLower(kind)) || slices.Contains(taken, r.Plural) {
				return fmt.Errorf("the project has the kind %s (%s) already: choose another name, or run wherry add version", other.Kind, other.Plural)
			}
		}
		v := p.values(r)
		if err := p.addPackage(v); err != nil {
			return err
		}
		controller := "controller"
		if p.withoutKeep {
			controller = "controller_plain"
			p.advice = "The controller does without package keep, which this project cannot import. To upgrade its Wherry, run wherry upgrade.\n"
		}
		if !namespaced && p.has(namespacesOverlay) {
			p.advice += tooWideForRoles(kind)
		}
		if err := p.render(v, "kind", controller, "controller_test"); err != nil {
			return err
		}
		return p.record(r)
	}
}

// CheckNotBuiltin returns an error if Kubernetes has a kind of this name, which the user probably means.
func CheckNotBuiltin(kind string) error {
	if _, found := builtin(kind); found {
		return fmt.Errorf("%s is a kind of Kubernetes: to reconcile it, run wherry add controller %[1]s; to define another of that name in your group, add --own", kind)
	}
	return nil
}

// newResource returns the entry in PROJECT of a kind with a controller.
func newResource(gvk resource.GVK, plural string, namespaced bool) resource.Resource {
	return resource.Resource{
		GVK: gvk, Plural: cmp.Or(plural, resource.RegularPlural(gvk.Kind)),
		API:         &resource.API{CRDVersion: "v1", Namespaced: namespaced},
		Controllers: &resource.Controllers{{Name: strings.ToLower(gvk.Kind)}},
	}
}

// addPackage adds the package of an API version if it is missing.
func (p *project) addPackage(v values) error {
	if p.has("api/" + v.Version + "/groupversion_info.go") {
		return nil
	}
	return p.render(v, "package")
}

// Webhook adds defaulting and validation to a kind. The API server calls them for all of its versions.
func Webhook(kind string) Addition {
	return func(p *project) error {
		if _, isBuiltin := builtin(kind); isBuiltin && len(p.versions(kind)) == 0 {
			return fmt.Errorf("%s is a kind of Kubernetes, and this command is for the project's own: docs/webhooks.md of Wherry shows how to write its webhook", kind)
		}
		r, err := p.stored(kind)
		if err != nil {
			return err
		}
		if r.HasDefaultingWebhook() || r.HasValidationWebhook() {
			return fmt.Errorf("%s has webhooks already: edit them in internal/webhook/%s", kind, r.Version)
		}
		return p.addWebhook(r, p.values(r))
	}
}

func (p *project) addWebhook(r resource.Resource, v values) error {
	if err := p.render(v, "webhook"); err != nil {
		return err
	}
	if err := p.serveWebhooks(v); err != nil {
		return err
	}
	r.Webhooks = &resource.Webhooks{WebhookVersion: "v1", Defaulting: true, Validation: true}
	return p.record(r)
}

// serveWebhooks gives the operator a Service, a port and a certificate, if this is its first webhook.
func (p *project) serveWebhooks(v values) error {
	if slices.ContainsFunc(p.resources, func(r resource.Resource) bool { return r.Webhooks != nil && !r.Webhooks.IsEmpty() }) {
		return nil
	}
	const name = "config/default/kustomization.yaml"
	content, err := p.files.ReadFile(name)
	if err != nil {
		return err
	}
	text := strings.ReplaceAll(string(content), "\r\n", "\n")
	for _, off := range []string{"#- ../webhook", "#- path: manager_webhook_patch.yaml\n#  target:\n#    kind: Deployment"} {
		on := strings.ReplaceAll(off, "#", "")
		if text = strings.Replace(text, off, on, 1); !strings.Contains(text, "\n"+on) {
			return fmt.Errorf("%s lacks %q, which webhooks need: put it back", name, on)
		}
	}
	if err := cmp.Or(p.write(name, []byte(text)), p.useCertManagerInOverlay()); err != nil {
		return err
	}
	return p.render(v, "serving")
}
