// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"slices"
	"strings"

	configv3 "sigs.k8s.io/kubebuilder/v4/pkg/config/v3"
	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/draft"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// ConfigFile is the name of the file that a Config represents.
const ConfigFile = "PROJECT"

// A Config represents kubebuilder's PROJECT file, which lists the kinds that an operator works
// with. Each item in its resources list is called an entry here. There is an entry for each version
// of the project's own kinds, and for each other kind that has a controller or webhooks.
type Config struct {
	files *draft.Draft
	data  configv3.Cfg
	// grouped is true for the entries that use the multi-group layout. See groups.go.
	grouped map[resource.GVK]bool
}

// newConfig writes a PROJECT file with no entries into files.
func newConfig(files *draft.Draft, module, name, domain string) (*Config, error) {
	c := &Config{
		files:   files,
		grouped: map[resource.GVK]bool{},
		data: configv3.Cfg{
			Version:     configv3.Version,
			Domain:      domain,
			Repository:  module,
			Name:        name,
			PluginChain: []string{"go.kubebuilder.io/v4"},
		},
	}
	text, err := c.data.MarshalYAML()

	// Put the empty resources key where kubebuilder would sort it, so that kubebuilder's commands
	// do not move the entries later.
	content := strings.Replace(string(text), "\nversion:", "\nresources:\nversion:", 1)
	files.Write(ConfigFile, []byte("# wherry add and kubebuilder keep this file.\n"+content))
	return c, err
}

func loadConfig(files *draft.Draft) (*Config, error) {
	text, err := files.Read(ConfigFile)
	if err != nil {
		return nil, fmt.Errorf("invalid PROJECT file: %w", err)
	}
	c, err := ParseConfig(text)
	if err != nil {
		return nil, err
	}
	c.files = files
	return c, nil
}

// ParseConfig parses the text of a PROJECT file. The returned Config is read-only.
func ParseConfig(text []byte) (*Config, error) {
	c := &Config{}
	err := c.data.UnmarshalYAML(text)
	switch {
	case err != nil:
		return nil, fmt.Errorf("invalid PROJECT file: %w", err)
	case c.data.Version.Compare(configv3.Version) != 0:
		return nil, fmt.Errorf("the PROJECT file has version %s, but this command requires version %s", c.data.Version, configv3.Version)
	}
	return c, nil
}

// Module returns the path of the project's Go module.
func (c *Config) Module() string { return c.data.Repository }

// Name returns the project's name, which prefixes the names of the operator's Kubernetes objects.
func (c *Config) Name() string { return c.data.Name }

// Entries returns a copy of all entries.
func (c *Config) Entries() []resource.Resource {
	all, _ := c.data.GetResources() // never fails
	return all
}

// Own returns the entries of the kinds that the project defines.
func (c *Config) Own() []resource.Resource {
	return slices.DeleteFunc(c.Entries(), func(r resource.Resource) bool { return !r.HasAPI() })
}

// Kinds returns the sorted names of the kinds that the project defines. A name that occurs in
// several groups is qualified with GroupKind.
func (c *Config) Kinds() (kinds []string) {
	for _, r := range c.Own() {
		name := r.Kind
		if c.isAmbiguous(name) {
			name = GroupKind(name, r.QualifiedGroup())
		}
		kinds = append(kinds, name)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// Versions returns the entries of a kind that the project defines, one for each version. As in the
// other methods, kind may be a plain name such as User, or a qualified one from GroupKind.
func (c *Config) Versions(kind string) []resource.Resource {
	return slices.DeleteFunc(c.Own(), func(r resource.Resource) bool {
		return r.Kind != kind && GroupKind(r.Kind, r.QualifiedGroup()) != kind
	})
}

// Version returns one version of a kind.
func (c *Config) Version(kind, version string) (resource.Resource, error) {
	var names []string
	for _, r := range c.Versions(kind) {
		if r.Version == version {
			return r, nil
		}
		names = append(names, r.Version)
	}
	return resource.Resource{}, fmt.Errorf("%s has no version %q, only %s", kind, version, strings.Join(names, ", "))
}

// Hub returns the conversion hub of a kind, or its first version if it has no conversion. It fails
// if the kind is unknown or exists in several groups.
func (c *Config) Hub(kind string) (resource.Resource, error) {
	versions := c.Versions(kind)
	if groups := groupsOf(versions); len(groups) > 1 {
		return resource.Resource{}, fmt.Errorf("the kind %s exists in more than one group: add --group %s",
			kind, strings.Join(groups, " or --group "))
	}
	if len(versions) > 0 {
		return versions[max(0, slices.IndexFunc(versions, resource.Resource.HasConversionWebhook))], nil
	}

	// The kind is unknown. Suggest other groups that define it, or else list the existing kinds.
	name, group, _ := strings.Cut(kind, ".")
	if groups := groupsOf(c.Versions(name)); len(groups) > 0 {
		return resource.Resource{}, fmt.Errorf("the group %q has no kind %s: use --group %s",
			group, name, strings.Join(groups, " or --group "))
	}
	choice := ""
	if kinds := c.Kinds(); len(kinds) > 0 {
		choice = "choose from " + strings.Join(kinds, ", ") + ", or "
	}
	return resource.Resource{}, fmt.Errorf("the project has no kind %q: %srun wherry add kind first", kind, choice)
}

// HasWebhooks reports whether the operator serves a webhook of any sort.
func (c *Config) HasWebhooks() bool {
	return slices.ContainsFunc(c.Entries(), func(r resource.Resource) bool { return r.Webhooks != nil && !r.Webhooks.IsEmpty() })
}

// SetDomain sets the domain that kubebuilder uses for kinds that are added later.
func (c *Config) SetDomain(domain string) error {
	c.data.Domain = domain
	return c.editText(func(file *yamlsource.File) error { return file.SetField("domain", domain) })
}

// Record adds r as an entry, or merges it into the existing entry for its kind and version.
func (c *Config) Record(r resource.Resource) error {
	if r.HasAPI() {
		c.grouped[r.GVK] = c.isGrouped(r)
		r.Path = resource.APIPackagePath(c.Module(), r.Group, r.Version, c.grouped[r.GVK])
	}

	merged := configv3.Cfg{Resources: c.copyEntries()}
	if i := slices.IndexFunc(merged.Resources, func(old resource.Resource) bool { return old.IsEqualTo(r.GVK) }); i >= 0 {
		// The recorded path is outdated if the user has renamed the module or moved the group.
		merged.Resources[i].Path = r.Path
	}
	err := merged.UpdateResource(r)
	if err != nil {
		return err
	}
	return c.Edit(func([]resource.Resource) []resource.Resource { return merged.Resources })
}

func (c *Config) copyEntries() (all []resource.Resource) {
	for _, r := range c.data.Resources {
		all = append(all, r.Copy())
	}
	return all
}

// Edit replaces the entries with the result of calling edit on a copy of them. It preserves the
// text of unchanged entries.
func (c *Config) Edit(edit func([]resource.Resource) []resource.Resource) error {
	oldEntries, newEntries := c.data.Resources, edit(c.copyEntries())
	c.data.Resources = newEntries

	return c.editText(func(file *yamlsource.File) (err error) {
		list := file.List("resources")

		// Remove the deleted entries. Going backward keeps the indexes valid.
		for i := len(oldEntries) - 1; i >= 0 && err == nil; i-- {
			if !c.data.HasResource(oldEntries[i].GVK) {
				err = list.Remove(i)
				oldEntries = slices.Delete(oldEntries, i, i+1)
			}
		}

		// Compare the rest by position: append new entries, and rewrite those that differ.
		for i := 0; i < len(newEntries) && err == nil; i++ {
			if item := asItem(newEntries[i]); i >= len(oldEntries) {
				err = list.Insert(i, item)
			} else if item != asItem(oldEntries[i]) {
				err = list.Replace(i, item)
			}
		}
		return err
	})
}

// asItem formats an entry as an item of a YAML list.
func asItem(r resource.Resource) string {
	if r.Webhooks != nil && r.Webhooks.IsEmpty() {
		r.Webhooks = nil
	}

	// operator-sdk rejects the controllers list, so write "controller: true" instead if the list
	// contains only the default name.
	if slices.Equal(r.GetControllerNames(), []string{strings.ToLower(r.Kind)}) {
		r.Controller, r.Controllers = true, nil
	}

	text, _ := yaml.Marshal([]resource.Resource{r}) // cannot fail for these plain fields
	return string(text)
}

// Warnings returns a warning for each duplicate key in the file, such as a git merge can leave.
func (c *Config) Warnings() (lines []string) {
	file, err := c.source()
	if err != nil { // editText reports this error
		return nil
	}

	for _, r := range file.Repeats() {
		lines = append(lines, fmt.Sprintf("warning: %s:%d: the key %s is ignored, because it is repeated on line %d. "+
			"Merge the two, or start each list item with its own dash.", ConfigFile, r.Line, r.Key, r.Again))
	}
	return lines
}

// source parses the current text of the PROJECT file for editing.
func (c *Config) source() (*yamlsource.File, error) {
	text, err := c.files.Read(ConfigFile)
	if err != nil {
		return nil, err
	}
	return yamlsource.ParseWithRepeats(ConfigFile, text)
}

// editText applies edit to the text of the PROJECT file. It does not update c.data.
func (c *Config) editText(edit func(*yamlsource.File) error) error {
	file, err := c.source()
	if err != nil {
		return err
	}

	err = edit(file)
	if err != nil {
		return fmt.Errorf("%w; rewrite the PROJECT file with block-style lists and without anchors, and repeat the command", err)
	}

	c.files.Write(ConfigFile, file.Bytes())
	return nil
}
