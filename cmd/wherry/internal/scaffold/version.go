// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

var (
	storageMarker = regexp.MustCompile(`(?m)^// ?\+kubebuilder:storageversion\s*?\n`)
	sampleVersion = regexp.MustCompile(`(?m)^apiVersion:.*$`)
	sampleName    = regexp.MustCompile(`(?m)^metadata:.*\n(?:[ #].*\n)*?  name: ["']?[-.\w]+`)
)

// Version adds a version to a kind, as a copy of the stored one. That stays the version that is stored and reconciled.
func Version(kind, version string) Addition {
	return func(p *project) error {
		hub, err := p.hub(kind)
		if err := cmp.Or(err, checkVersion(version)); err != nil {
			return err
		}
		stored, err := p.stored(kind)
		if err != nil {
			return err
		}
		spoke := resource.Resource{GVK: hub.GVK, Plural: hub.Plural, API: hub.API}
		spoke.Version = version
		if p.config.HasResource(spoke.GVK) {
			return fmt.Errorf("%s has the version %s already: choose another", kind, version)
		}
		if err := p.addSpoke(p.values(hub), p.values(stored), p.values(spoke)); err != nil {
			return err
		}
		if !hub.HasConversionWebhook() {
			if err := p.addHub(p.values(hub)); err != nil {
				return err
			}
		}
		p.advice += fmt.Sprintf("If you change the fields of %s, convert them in %s.\nWhen %[1]s is ready to be stored, run: wherry promote %[3]s %[1]s\n",
			version, p.values(spoke).conversionFile(), kind)
		hub.Webhooks = &resource.Webhooks{WebhookVersion: "v1", Conversion: true, Spoke: []string{version}}
		return cmp.Or(p.record(hub), p.record(spoke))
	}
}

// The places of one version of a kind.

func (v values) apiFolder() string      { return "api/" + v.Version }
func (v values) apiPackage() string     { return v.Module + "/" + v.apiFolder() }
func (v values) groupFile() string      { return v.apiFolder() + "/groupversion_info.go" }
func (v values) copyFieldsFile() string { return v.apiFolder() + "/conversion.go" }
func (v values) typesFile() string      { return v.apiFolder() + "/" + v.Lower + "_types.go" }
func (v values) conversionFile() string { return v.apiFolder() + "/" + v.Lower + "_conversion.go" }
func (v values) conversionTest() string { return "test/e2e/" + v.Lower + "_" + v.Version + "_test.go" }
func (v values) sampleFile() string     { return "config/samples/" + v.Sample }
func (v values) webhookFolder() string  { return "internal/webhook/" + v.Version }

func (p *project) addSpoke(hub, stored, spoke values) error {
	spoke.Hub = hub.Version
	if err := p.addPackage(spoke); err != nil {
		return err
	}
	if err := cmp.Or(p.copyFile(stored.typesFile(), spoke.typesFile(), stored, spoke), p.copySample(stored, spoke)); err != nil {
		return err
	}
	if err := p.render(spoke, "spoke_test"); err != nil {
		return err
	}
	// The new version has the fields of the stored one, so it needs the same conversion.
	if stored.Version != hub.Version && p.handWritten(stored.conversionFile(), stored, "spoke") {
		if err := p.copyFile(stored.conversionFile(), spoke.conversionFile(), stored, spoke); err != nil {
			return err
		}
	} else if err := p.render(spoke, "spoke"); err != nil {
		return err
	}
	if text, err := p.files.ReadFile(spoke.conversionFile()); err != nil || p.has(spoke.copyFieldsFile()) || !bytes.Contains(text, []byte("copyFields(")) {
		return err
	}
	return p.render(spoke, "copyfields")
}

func (p *project) copyFile(name, newName string, from, to values) error {
	text, err := p.copySource(name, from, to.Version)
	if err != nil {
		return err
	}
	return p.create(newName, text)
}

func (p *project) copySample(from, to values) error {
	sample, err := p.files.ReadFile(from.sampleFile())
	if err != nil {
		return fmt.Errorf("the new version gets a copy of the sample: %w", err)
	}
	sample = sampleVersion.ReplaceAllFunc(sample, func(line []byte) []byte {
		return bytes.Replace(line, []byte(from.Group+"/"+from.Version), []byte(from.Group+"/"+to.Version), 1)
	})
	sample = sampleName.ReplaceAllFunc(sample, func(head []byte) []byte {
		return []byte(strings.TrimSuffix(string(head), "-"+from.Version) + "-" + to.Version)
	})
	return p.create(to.sampleFile(), sample)
}

func (p *project) addHub(hub values) error {
	if len(p.versions(hub.Kind)) > 1 {
		return fmt.Errorf("%s has several versions without conversion: run kubebuilder create webhook --conversion first", hub.Kind)
	}
	if err := p.mark(hub, storageMarker, "storageversion"); err != nil {
		return err
	}
	if err := p.render(hub, "hub", "converting"); err != nil {
		return err
	}
	return p.serveWebhooks(hub)
}

// mark puts a marker of kubebuilder above the type of a kind, unless its file has one that matches present.
func (p *project) mark(v values, present *regexp.Regexp, marker string) error {
	text, err := p.files.ReadFile(v.typesFile())
	if err != nil || present.Match(text) {
		return err
	}
	at := regexp.MustCompile(`(?m)^type ` + v.Kind + ` struct`).FindIndex(text)
	if at == nil {
		return fmt.Errorf("%s lacks the line \"type %s struct\": declare the kind there", v.typesFile(), v.Kind)
	}
	return p.write(v.typesFile(), slices.Insert(text, at[0], []byte("// +kubebuilder:"+marker+"\n")...))
}
