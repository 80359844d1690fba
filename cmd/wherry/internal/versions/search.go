// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// A search finds the places that need a version of a kind, also those that no compiler finds.
type search struct {
	p   *project.Project
	v   project.Values
	own []string // the version's own files, which do not count
}

func place(file string, line int, what string) string {
	return fmt.Sprintf("%s:%d: %s", file, line, what)
}

func (s search) uses() (places []string, err error) {
	files, err := s.p.GoFiles()
	if err != nil {
		return nil, err
	}
	places = s.declaredNames(files)
	for _, file := range files {
		if !slices.Contains(s.own, file.Name) && file.Name != s.v.GroupFile() {
			places = append(places, s.inGoText(file)...)
		}
	}
	manifests, err := readManifests(s.p)
	listOfSamples, _ := s.p.Kustomization(project.Samples)
	for name, text := range manifests {
		if name != listOfSamples && !slices.Contains(s.own, name) {
			places = append(places, s.inManifest(name, text)...)
		}
	}
	return places, err
}

// declaredNames returns the places in other files that name what the version's own files declare.
func (s search) declaredNames(files []*gosource.File) (places []string) {
	for _, name := range s.own {
		declaring := named(files, name)
		if declaring == nil {
			continue
		}
		folder := slices.DeleteFunc(slices.Clone(files), func(file *gosource.File) bool { return path.Dir(file.Name) != path.Dir(name) })
		for _, u := range gosource.Uses(folder) {
			if u.DeclaredIn == name && !slices.Contains(s.own, u.File) {
				places = append(places, u.String())
			}
		}
		for _, file := range files {
			for _, ref := range file.References(s.v.Module + "/" + path.Dir(name)) {
				if slices.Contains(declaring.Declarations(), ref.Name) && !slices.Contains(s.own, file.Name) {
					places = append(places, place(file.Name, ref.Line, ref.Name))
				}
			}
		}
	}
	return places
}

// inGoText returns the markers and the string literals that name the version.
func (s search) inGoText(file *gosource.File) (places []string) {
	for _, marker := range file.Markers(webhookMarker) {
		if calls(marker, s.v) {
			places = append(places, place(file.Name, marker.Line, "the marker of a webhook"))
		}
	}
	for _, ref := range file.References(s.v.APIPackage()) {
		if isVersionOf(ref, s.v) {
			places = append(places, place(file.Name, ref.Line, ref.Name))
		}
	}
	texts := file.Texts()
	var inFile []string
	for _, text := range texts {
		inFile = append(inFile, text.Value)
	}
	for _, text := range texts {
		// The version alone is a common word, as in the apiVersion of a Secret.
		isVersion := strings.Trim(text.Value, "/") == s.v.Version && s.namesGroup(text.Beside)
		switch {
		case s.namesSample(text.Value):
			places = append(places, place(file.Name, text.Line, s.v.Sample))
		case (isVersion || s.hasAPIVersion(text.Value)) && s.isOfThisKind(text.Beside, inFile):
			places = append(places, place(file.Name, text.Line, "a string with "+s.v.Version))
		}
	}
	return places
}

// isVersionOf reports whether a reference to an API package stands for its version of a kind, as in SchemeGroupVersion.WithKind("Backup").
func isVersionOf(ref gosource.Reference, v project.Values) bool {
	isName := func(text string) bool { return text == v.Kind || text == v.Kind+"List" || text == v.Plural }
	return slices.Contains([]string{"SchemeGroupVersion", "GroupVersion", "Resource"}, ref.Name) && slices.ContainsFunc(ref.Beside(), isName)
}

// isOfThisKind reports whether the version, where it stands among these texts, may be that of the kind. Other kinds may keep it.
func (s search) isOfThisKind(beside, inFile []string) bool {
	if s.namesKind(beside, s.v) {
		return true
	}
	shared := false
	for _, r := range s.p.Config.InGroup(s.v.Group) {
		if r.Version != s.v.Version || r.Kind == s.v.Kind {
			continue
		}
		if s.namesKind(beside, s.p.Values(r)) {
			return false
		}
		shared = true
	}
	return !shared || s.namesKind(inFile, s.v)
}

// namesGroup reports whether texts have the kind's group, or else the kind without another group of the project.
func (s search) namesGroup(texts []string) bool {
	hasAnyGroup := slices.ContainsFunc(s.p.Config.Groups(), func(group string) bool { return slices.Contains(texts, group) })
	return slices.Contains(texts, s.v.Group) || s.namesKind(texts, s.v) && !hasAnyGroup
}

// namesKind reports whether one of the texts has the kind or its plural as a word.
func (s search) namesKind(texts []string, v project.Values) bool {
	return slices.ContainsFunc(texts, func(text string) bool {
		for _, other := range s.p.Config.InGroup(v.Group) {
			if plural := s.p.Values(other).Plural; plural != v.Plural && hasWord(plural, v.Plural) { // network-links are no links
				text = strings.ReplaceAll(text, plural, " ")
			}
		}
		return hasWord(text, v.Kind) || hasWord(text, v.Kind+"List") || hasWord(text, v.Plural)
	})
}

// namesSample reports whether a text has the sample's file, alone or in a command line.
func (s search) namesSample(text string) bool {
	return slices.ContainsFunc(strings.Fields(text), func(word string) bool { return path.Base(word) == s.v.Sample })
}

// hasAPIVersion reports whether a text has the version with its group, as in an object or as kubectl takes it after a resource.
func (s search) hasAPIVersion(text string) bool {
	for _, other := range s.p.Config.Groups() {
		if other != s.v.Group && strings.Contains(other, s.v.Group) { // auth.acme.io/v1 is no version of acme.io
			text = strings.ReplaceAll(text, other, "")
		}
	}
	return hasWord(text, s.v.APIVersion()) || hasWord(text, s.v.Version+"."+s.v.Group)
}

// hasWord reports whether a text has a part that no letter or digit touches.
func hasWord(text, word string) bool {
	isLetter := func(b byte) bool { return unicode.IsLetter(rune(b)) || unicode.IsDigit(rune(b)) }
	text = " " + text + " "
	for at := 1; word != ""; at++ {
		distance := strings.Index(text[at:len(text)-1], word)
		if distance < 0 {
			break
		}
		at += distance
		if !isLetter(text[at-1]) && !isLetter(text[at+len(word)]) {
			return true
		}
	}
	return false
}

// readManifests returns the YAML and JSON files that the user has written, by their names.
func readManifests(p *project.Project) (map[string][]byte, error) {
	names, err := p.AllFiles()
	if err != nil {
		return nil, err
	}
	manifests := map[string][]byte{}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !isManifest(name) }) {
		manifests[name], err = p.Files.Read(name)
		if err != nil {
			return nil, err
		}
	}
	return manifests, nil
}

func isManifest(name string) bool {
	isGenerated := slices.ContainsFunc(project.Generated, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // fails only for a bad pattern
		return matches
	})
	isKustomization := slices.Contains(project.KustomizationNames, path.Base(name))
	return !isGenerated && (isKustomization || slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)))
}

// inManifest returns the objects of the version, the references to such objects, and the places that name its sample.
func (s search) inManifest(name string, text []byte) (places []string) {
	file, err := yamlsource.Parse(name, text)
	if err != nil { // such as a template of Helm
		for i, line := range strings.Split(string(text), "\n") {
			if s.hasAPIVersion(line) && s.namesKind([]string{string(text)}, s.v) {
				places = append(places, place(name, i+1, s.v.APIVersion()))
			}
		}
		return places
	}
	for _, r := range file.References() {
		if r.APIVersion == s.v.APIVersion() && (r.Kind == s.v.Kind || r.Kind == s.v.Kind+"List") {
			places = append(places, place(name, r.Line, "the version of an object, an owner or a target"))
		}
	}
	for line, value := range file.Texts() {
		if s.namesSample(value) {
			places = append(places, place(name, line, s.v.Sample))
		}
	}
	return places
}
