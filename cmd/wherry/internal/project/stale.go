// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"
)

// A StaleEntry is a PROJECT entry whose API group differs from that of its Go type. Renaming a
// group by search and replace leaves such entries behind, because PROJECT splits the group in two:
// storage.example.com becomes "group: storage" and "domain: example.com".
type StaleEntry struct {
	Entry       resource.Resource
	GroupInCode string // from the marker +groupName
	File        string // the Go file with that marker
}

// String describes the entry and explains how to correct it.
func (s StaleEntry) String() string {
	// Keep the entry's group if only the domain has changed, because the group may have several
	// labels, and in a multi-group project it names the directories.
	group := s.Entry.Group
	domain, isSameGroup := strings.CutPrefix(s.GroupInCode, group+".")
	if !isSameGroup {
		group, domain, _ = strings.Cut(s.GroupInCode, ".")
	}

	remedy := fmt.Sprintf(`set "group: %s" and "domain: %s" in that entry`, group, domain)
	hasGroupFolder := strings.HasPrefix(s.File, "api/"+s.Entry.Group+"/")
	if hasGroupFolder && !isSameGroup {
		remedy += fmt.Sprintf(", and rename the directories named %s to %s", s.Entry.Group, group)
	}

	// A search and replace also misses webhook paths, which spell the group with hyphens.
	if s.Entry.HasDefaultingWebhook() || s.Entry.HasValidationWebhook() {
		remedy += ", and check that the paths in its webhook markers have " + strings.ReplaceAll(s.GroupInCode, ".", "-")
	}

	return fmt.Sprintf("PROJECT lists %s %s in the group %s, but %s has %s: %s",
		s.Entry.Kind, s.Entry.Version, s.Entry.QualifiedGroup(), s.File, s.GroupInCode, remedy)
}

// StaleEntries returns the entries whose group the user has renamed in the code but not in PROJECT.
// It skips entries whose code it cannot find or read.
func (p *Project) StaleEntries() []StaleEntry {
	var stale []StaleEntry
	for _, entry := range p.Config.Own() {
		group, file := p.groupInCode(entry)
		if group == "" {
			continue
		}

		// The entry is fine if PROJECT lists its kind and version in the group that the code names.
		// Usually the match is this entry itself. It can also be another entry, if the user has deleted
		// this entry's type and groupInCode has found a kind of the same name in another group.
		isListed := slices.ContainsFunc(p.Config.InGroup(group), func(other resource.Resource) bool {
			return other.Kind == entry.Kind && other.Version == entry.Version
		})
		if !isListed {
			stale = append(stale, StaleEntry{Entry: entry, GroupInCode: group, File: file})
		}
	}
	return stale
}

// groupMarker matches the marker from which controller-gen takes the API group of a package.
var groupMarker = regexp.MustCompile(`(?m)^//\s*\+groupName="?([^"\s]+)`)

// groupInCode returns the API group of the package that declares the entry's type, and the file
// that names the group. Both are empty if there is no such package or marker.
func (p *Project) groupInCode(entry resource.Resource) (group, file string) {
	// Try both layouts, because findLayouts relies on the entry's group and can be wrong for a stale
	// entry.
	for _, groupFolder := range []string{entry.Group, ""} {
		typesFile, err := p.declaring(Values{GroupFolder: groupFolder, Version: entry.Version, Kind: entry.Kind})
		if err != nil || typesFile == nil {
			continue
		}

		files, _ := p.GoFolder(path.Dir(typesFile.Name)) // declaring has just read them
		for _, f := range files {
			if match := groupMarker.FindSubmatch(f.Bytes()); match != nil {
				return string(match[1]), f.Name
			}
		}
		break
	}
	return "", ""
}
