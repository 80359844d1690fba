// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

var (
	storageMarker = regexp.MustCompile(`(?m)^// ?\+kubebuilder:storageversion\s*?\n`)
	sampleVersion = regexp.MustCompile(`(?m)^apiVersion:.*$`)
	sampleName    = regexp.MustCompile(`(?m)^metadata:.*\n(?:[ #].*\n)*?  name: ["']?[-.\w]+`)
)

// Version adds a version to a kind, as a copy of its hub. The hub stays the version that is stored and reconciled.
func Version(kind, version string) Addition {
	return func(p *project) error {
		hub, err := p.hub(kind)
		if err := cmp.Or(err, checkVersion(version)); err != nil {
			return err
		}
		spoke := resource.Resource{GVK: hub.GVK, Plural: hub.Plural, API: hub.API}
		spoke.Version = version
		if p.config.HasResource(spoke.GVK) {
			return fmt.Errorf("%s has the version %s already: choose another", kind, version)
		}
		if err := p.addSpoke(p.values(hub), p.values(spoke)); err != nil {
			return err
		}
		if !hub.HasConversionWebhook() {
			if err := p.addHub(p.values(hub)); err != nil {
				return err
			}
		}
		hub.Webhooks = &resource.Webhooks{WebhookVersion: "v1", Conversion: true, Spoke: []string{version}}
		return cmp.Or(p.record(hub), p.record(spoke))
	}
}

func (v values) typesFile() string { return "api/" + v.Version + "/" + v.Lower + "_types.go" }

func (p *project) addSpoke(hub, spoke values) error {
	spoke.Hub = hub.Version
	if err := p.addPackage(spoke); err != nil {
		return err
	}
	types, err := p.copyTypes(hub, spoke.Version)
	if err != nil {
		return err
	}
	if err := p.create(spoke.typesFile(), types); err != nil {
		return err
	}
	sample, err := p.files.ReadFile("config/samples/" + hub.Sample)
	if err != nil {
		return fmt.Errorf("the new version gets a copy of the sample: %w", err)
	}
	sample = sampleVersion.ReplaceAllFunc(sample, func(line []byte) []byte {
		return bytes.Replace(line, []byte(hub.Group+"/"+hub.Version), []byte(hub.Group+"/"+spoke.Version), 1)
	})
	if err := p.create("config/samples/"+spoke.Sample, sampleName.ReplaceAll(sample, []byte("${0}-"+spoke.Version))); err != nil {
		return err
	}
	if p.has("api/" + spoke.Version + "/conversion.go") {
		return p.render(spoke, "spoke")
	}
	return p.render(spoke, "spoke", "copyfields")
}

func (p *project) addHub(hub values) error {
	if len(p.versions(hub.Kind)) > 1 {
		return fmt.Errorf("%s has several versions without conversion: run kubebuilder create webhook --conversion first", hub.Kind)
	}
	text, err := p.files.ReadFile(hub.typesFile())
	if err != nil {
		return err
	}
	if !storageMarker.Match(text) {
		at := regexp.MustCompile(`(?m)^type ` + hub.Kind + ` struct`).FindIndex(text)
		if at == nil {
			return fmt.Errorf("%s lacks the line \"type %s struct\": declare the kind there", hub.typesFile(), hub.Kind)
		}
		if err := p.write(hub.typesFile(), slices.Insert(text, at[0], []byte("// +kubebuilder:storageversion\n")...)); err != nil {
			return err
		}
	}
	if err := p.render(hub, "hub"); err != nil {
		return err
	}
	return p.serveWebhooks(hub)
}
