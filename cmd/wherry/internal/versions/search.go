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

// A search finds the places in a project that use one version of a kind, so that wherry retire can
// refuse to remove a version that is still needed. It includes places that the compiler does not
// check, such as markers, strings and manifests.
type search struct {
	p        *project.Project
	v        project.Values // the kind and version to look for
	ownFiles []string       // the version's own files, in which uses do not count
}

func place(file string, line int, description string) string {
	return fmt.Sprintf("%s:%d: %s", file, line, description)
}

// uses returns a line of the form "file:line: description" for each use of the version.
func (s search) uses() (places []string, err error) {
	files, err := s.p.GoFiles()
	if err != nil {
		return nil, err
	}

	places = s.declaredNames(files)
	for _, file := range files {
		if !slices.Contains(s.ownFiles, file.Name) && file.Name != s.v.GroupFile() {
			places = append(places, s.inGoText(file)...)
		}
	}

	// Skip the kustomization of the samples, because retireSample updates it.
	manifests, err := readManifests(s.p)
	samplesKustomization, _ := s.p.Kustomization(project.Samples)
	for name, text := range manifests {
		if name != samplesKustomization && !slices.Contains(s.ownFiles, name) {
			places = append(places, s.inManifest(name, text)...)
		}
	}
	return places, err
}

// declaredNames returns the places in other files that use an identifier declared in s.ownFiles.
func (s search) declaredNames(files []*gosource.File) (places []string) {
	for _, name := range s.ownFiles {
		ownFile := findFile(files, name)
		if ownFile == nil {
			continue
		}

		// Find uses within the same package.
		packageFiles := slices.DeleteFunc(slices.Clone(files), func(file *gosource.File) bool {
			return path.Dir(file.Name) != path.Dir(name)
		})
		for _, u := range gosource.Uses(packageFiles) {
			if u.DeclaredIn == name && !slices.Contains(s.ownFiles, u.File) {
				places = append(places, u.String())
			}
		}

		// Find uses through an import.
		for _, file := range files {
			for _, ref := range file.References(s.v.Module + "/" + path.Dir(name)) {
				if slices.Contains(ownFile.Declarations(), ref.Name) && !slices.Contains(s.ownFiles, file.Name) {
					places = append(places, place(file.Name, ref.Line, ref.Name))
				}
			}
		}
	}
	return places
}

// findFile returns the file with the given name, or nil.
func findFile(files []*gosource.File, name string) *gosource.File {
	if i := slices.IndexFunc(files, func(file *gosource.File) bool { return file.Name == name }); i >= 0 {
		return files[i]
	}
	return nil
}

// inGoText returns the webhook markers and the strings in file that refer to the version.
func (s search) inGoText(file *gosource.File) (places []string) {
	for _, marker := range file.Markers(webhookMarker) {
		if matchesVersion(marker, s.v) {
			places = append(places, place(file.Name, marker.Line, "a webhook marker"))
		}
	}

	for _, ref := range file.References(s.v.APIPackage()) {
		if isVersionOf(ref, s.v) {
			places = append(places, place(file.Name, ref.Line, ref.Name))
		}
	}

	texts := file.Texts()
	var fileStrings []string
	for _, text := range texts {
		fileStrings = append(fileStrings, text.Value)
	}

	for _, text := range texts {
		// A bare version such as "v1" is too common to count on its own, since it is also a Secret's
		// apiVersion. Require the same statement to name the group or the kind.
		isVersion := strings.Trim(text.Value, "/") == s.v.Version && s.namesGroup(text.Beside)
		switch {
		case s.namesSample(text.Value):
			places = append(places, place(file.Name, text.Line, s.v.Sample))
		case (isVersion || s.hasAPIVersion(text.Value)) && s.isOfThisKind(text.Beside, fileStrings):
			places = append(places, place(file.Name, text.Line, "a string containing "+s.v.Version))
		}
	}
	return places
}

// isVersionOf reports whether ref combines the version of its API package with the name of v's
// kind, as in SchemeGroupVersion.WithKind("Backup").
func isVersionOf(ref gosource.Reference, v project.Values) bool {
	isName := func(text string) bool { return text == v.Kind || text == v.Kind+"List" || text == v.Plural }
	return slices.Contains([]string{"SchemeGroupVersion", "GroupVersion", "Resource"}, ref.Name) &&
		slices.ContainsFunc(ref.Beside(), isName)
}

// isOfThisKind guesses whether a string such as "example.com/v1" refers to the kind being searched
// for, or to another kind with the same group and version. It goes by the nearby strings:
//
//   - If a string in the same statement names one of those kinds, that decides it.
//   - Otherwise, if no other kind has this version, the string must refer to this kind.
//   - Otherwise, it counts only if some string in the file names this kind.
func (s search) isOfThisKind(statementStrings, fileStrings []string) bool {
	if s.namesKind(statementStrings, s.v) {
		return true
	}

	isVersionShared := false
	for _, r := range s.p.Config.InGroup(s.v.Group) {
		if r.Version != s.v.Version || r.Kind == s.v.Kind {
			continue
		}
		if s.namesKind(statementStrings, s.p.Values(r)) {
			return false
		}
		isVersionShared = true
	}
	return !isVersionShared || s.namesKind(fileStrings, s.v)
}

// namesGroup reports whether texts identify the kind's API group, either by including the group
// itself, or by naming the kind without naming any of the project's groups.
func (s search) namesGroup(texts []string) bool {
	hasAnyGroup := slices.ContainsFunc(s.p.Config.Groups(), func(group string) bool { return slices.Contains(texts, group) })
	if slices.Contains(texts, s.v.Group) {
		return true
	}
	return s.namesKind(texts, s.v) && !hasAnyGroup
}

// namesKind reports whether any of the texts contains v's kind, list kind or plural as a whole
// word.
func (s search) namesKind(texts []string, v project.Values) bool {
	return slices.ContainsFunc(texts, func(text string) bool {
		// Blank out longer plurals that contain this one, so that "links" does not match
		// "network-links".
		for _, other := range s.p.Config.InGroup(v.Group) {
			if plural := s.p.Values(other).Plural; plural != v.Plural && hasWord(plural, v.Plural) {
				text = strings.ReplaceAll(text, plural, " ")
			}
		}
		return hasWord(text, v.Kind) || hasWord(text, v.Kind+"List") || hasWord(text, v.Plural)
	})
}

// namesSample reports whether text contains the sample file's path, alone or in a command line.
func (s search) namesSample(text string) bool {
	return slices.ContainsFunc(strings.Fields(text), func(word string) bool { return path.Base(word) == s.v.Sample })
}

// hasAPIVersion reports whether text contains the version and its group, either as GROUP/VERSION or
// in kubectl's RESOURCE.VERSION.GROUP form.
func (s search) hasAPIVersion(text string) bool {
	// Remove longer groups that contain this one, so that "acme.io/v1" does not match
	// "auth.acme.io/v1".
	for _, other := range s.p.Config.Groups() {
		if other != s.v.Group && strings.Contains(other, s.v.Group) {
			text = strings.ReplaceAll(text, other, "")
		}
	}
	return hasWord(text, s.v.APIVersion()) || hasWord(text, s.v.Version+"."+s.v.Group)
}

// hasWord reports whether word occurs in text with no letter or digit directly before or after it.
func hasWord(text, word string) bool {
	isAlphanumeric := func(b byte) bool { return unicode.IsLetter(rune(b)) || unicode.IsDigit(rune(b)) }
	text = " " + text + " " // so that every match has a byte on both sides
	for start := 1; word != ""; start++ {
		distance := strings.Index(text[start:len(text)-1], word)
		if distance < 0 {
			break
		}
		start += distance
		if !isAlphanumeric(text[start-1]) && !isAlphanumeric(text[start+len(word)]) {
			return true
		}
	}
	return false
}

// readManifests returns the content of the project's hand-written YAML and JSON files, by name.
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

// isManifest reports whether name is a YAML or JSON file that make generate does not write.
func isManifest(name string) bool {
	isGenerated := slices.ContainsFunc(project.Generated, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // fails only for a bad pattern
		return matches
	})
	isKustomization := slices.Contains(project.KustomizationNames, path.Base(name))
	return !isGenerated && (isKustomization || slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)))
}

// inManifest returns the places in a manifest that define or refer to an object of the version, or
// that name its sample file.
func (s search) inManifest(name string, text []byte) (places []string) {
	file, err := yamlsource.Parse(name, text)
	if err != nil {
		// The file is not valid YAML, but may be a Helm template. Search it as plain text.
		for i, line := range strings.Split(string(text), "\n") {
			if s.hasAPIVersion(line) && s.namesKind([]string{string(text)}, s.v) {
				places = append(places, place(name, i+1, s.v.APIVersion()))
			}
		}
		return places
	}

	for _, r := range file.References() {
		if r.APIVersion == s.v.APIVersion() && (r.Kind == s.v.Kind || r.Kind == s.v.Kind+"List") {
			places = append(places, place(name, r.Line, "the API version of an object, owner reference or target"))
		}
	}

	for line, value := range file.Texts() {
		if s.namesSample(value) {
			places = append(places, place(name, line, s.v.Sample))
		}
	}
	return places
}
