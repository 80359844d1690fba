// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Random values, such as generated passwords, cannot be compared between runs. Instead, this file
// learns how they behave in the runs without a fault, and checks that they behave the same way
// after a fault:
//
//   - Related values must stay related. For example, two Secrets must hold the same password
//     (brokenLinks).
//   - The text around a value must stay the same, such as the rest of a connection URL
//     (wrongSurroundings).
//   - A value must change in the same steps as usual, and in no others (wronglyKeptOrChanged).

// A relation is a way in which a value a can depend on a value b, such as by containing its hash.
type relation struct {
	holds       func(a, b string) bool
	broken      string // the words between a and b in the report if the relation does not hold
	isSymmetric bool   // a and b can be swapped
	isSubstring bool   // b occurs literally in a
}

// relations lists the relations to look for. Only the first one that holds between two fields is
// recorded.
var relations = []relation{
	{holds: func(a, b string) bool { return a == b }, broken: "is not the same as", isSymmetric: true},
	{holds: strings.Contains, broken: "does not contain", isSubstring: true},
	{holds: containsEncoded, broken: "does not contain the base64 encoding of"},
	{holds: hasHash, broken: "does not contain the hash of"},
	{holds: isSignedBy, broken: "is not signed by"},
	{holds: fitsKey, broken: "does not match the private key in"},
}

var base64Pattern = regexp.MustCompile(`[A-Za-z0-9+/]{6,}`)

// containsEncoded reports whether part occurs in a base64-encoded section of text, as it does in
// pull secrets and kubeconfigs.
func containsEncoded(text, part string) bool {
	return slices.ContainsFunc(base64Pattern.FindAllString(text, -1), func(word string) bool {
		decoded, err := base64.RawStdEncoding.DecodeString(word)
		return err == nil && strings.Contains(string(decoded), part)
	})
}

// hasHash reports whether text contains the first eight hex digits of the SHA-256 hash of input.
func hasHash(text, input string) bool {
	sum := sha256.Sum256([]byte(input))
	return strings.Contains(text, fmt.Sprintf("%x", sum[:4]))
}

func isSignedBy(leaf, authority string) bool {
	a, b := certificateIn(leaf), certificateIn(authority)
	return a != nil && b != nil && a.CheckSignatureFrom(b) == nil
}

func fitsKey(certificate, key string) bool {
	_, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	return err == nil
}

// certificateIn parses the first PEM block of text. It returns nil if that is not a certificate.
func certificateIn(text string) *x509.Certificate {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil
	}
	certificate, _ := x509.ParseCertificate(block.Bytes)
	return certificate
}

// A link records that two fields had the same relation in all runs without a fault.
type link struct {
	relation
	a, b place
}

func (l link) holdsIn(s state) bool { return l.holds(s.at(l.a).raw, s.at(l.b).raw) }

// minRandom is the minimum length of a random value that is checked. Shorter values could appear
// related by chance.
const minRandom = 4

// incidental matches fields whose changes mean nothing, because any reconcile may rewrite them.
var incidental = regexp.MustCompile(`(?i)(\.message|resource-?version|reconcile-?id)$|^\.status\..*(time|duration|seconds|millis|latency)$`)

// isRestartTime reports whether p is a timestamp in a pod template, which controllers write to
// restart the pods.
func (s state) isRestartTime(p place) bool {
	return s.at(p).plain == someTime && strings.HasPrefix(p.field, ".spec.template.")
}

// followed returns the fields of s that this file checks, because their values differ in every run:
// random values, UIDs and restart times. It leaves out those that are too short, incidental or
// ignored.
func (e *expectation) followed(s state) (places []place) {
	for object, instances := range s {
		for field := range instances[0] {
			p := place{object, field}
			v := s.at(p)
			variesByRun := e.noise.random[p] || field == uidField || s.isRestartTime(p)
			if variesByRun && len(v.raw) >= minRandom && !incidental.MatchString(field) && !e.ignores(p) {
				places = append(places, p)
			}
		}
	}
	return places
}

// runsThatReached returns the states of each run without a fault that got as far as step.
func (e *expectation) runsThatReached(step int) (runs [][]state) {
	for _, run := range e.states {
		if step < len(run) {
			runs = append(runs, run)
		}
	}
	return runs
}

// findLinks learns how the random fields are related after step, by trying every pair of them.
func (e *expectation) findLinks(step int) (links []link) {
	var random []place
	for _, p := range e.followed(e.states[0][step]) {
		if e.noise.random[p] {
			random = append(random, p)
		}
	}

	for _, a := range random {
		for _, b := range random {
			if a == b {
				continue
			}
			l, found := e.firstLink(step, a, b)
			isMirrorImage := l.isSymmetric && a.String() > b.String() // the pair b, a has the same link
			if found && !isMirrorImage {
				links = append(links, l)
			}
		}
	}
	return links
}

// firstLink returns the first relation between a and b that always holds after step.
func (e *expectation) firstLink(step int, a, b place) (l link, found bool) {
	for _, r := range relations {
		if candidate := (link{r, a, b}); e.alwaysHolds(step, candidate) {
			return candidate, true
		}
	}
	return link{}, false
}

// alwaysHolds reports whether l holds after step in all runs without a fault.
func (e *expectation) alwaysHolds(step int, l link) bool {
	for _, run := range e.runsThatReached(step) {
		if !l.holdsIn(run[step]) {
			return false
		}
	}
	return true
}

// brokenLinks returns a change for each pair of fields that is normally related after step, but
// isn't in got. It skips a pair if either field is unset.
func (e *expectation) brokenLinks(step int, got state) (changes []change) {
	for _, l := range e.links[step] {
		bothAreSet := got.at(l.a).raw != "" && got.at(l.b).raw != ""
		if bothAreSet && !l.holdsIn(got) {
			changes = append(changes, change{place: l.a, broken: l.broken + " " + l.b.String()})
		}
	}
	return changes
}

// wrongSurroundings returns the fields of got that contain the right random value, but with the
// wrong text around it.
func (e *expectation) wrongSurroundings(step int, got state) (changes []change) {
	for _, l := range e.links[step] {
		containsRandomValue := l.isSubstring && got.at(l.b).raw != "" && l.holdsIn(got)
		if !containsRandomValue {
			continue
		}
		want, runsAgree := e.usualSurroundings(step, l.a)
		if !runsAgree {
			continue
		}

		// A field with several random values has several links, but is reported only once.
		c := change{place: l.a, want: want, got: e.surroundings(step, got, l.a)}
		if c.got != c.want && !slices.Contains(changes, c) {
			changes = append(changes, c)
		}
	}
	return changes
}

// surroundings returns the value at p, with a placeholder for each random value that it is known to
// contain. For a configuration file with a password, that might be "password=<random>".
func (e *expectation) surroundings(step int, s state, p place) string {
	placeholders := map[string]string{}
	for _, l := range e.links[step] {
		part := s.at(l.b).raw
		if l.a == p && l.isSubstring && part != "" {
			placeholders[part] = "<random>"
		}
	}
	return replacerOf(placeholders).Replace(s.at(p).plain)
}

// usualSurroundings returns the text around the random values at p, as surroundings does, provided
// that it is the same in all runs without a fault.
func (e *expectation) usualSurroundings(step int, p place) (text string, runsAgree bool) {
	text = e.surroundings(step, e.states[0][step], p)
	for _, run := range e.runsThatReached(step) {
		if e.surroundings(step, run[step], p) != text {
			return "", false
		}
	}
	return text, true
}

// stays reports whether the field at p has the same value in two states. A timestamp that is
// embedded in a longer text may differ, but a value that is nothing but a timestamp must be equal.
func stays(p place, before, after state) bool {
	a, b := before.at(p), after.at(p)
	if a.raw == b.raw {
		return true
	}
	return a.plain == b.plain && a.plain != someTime && strings.Contains(a.plain, someTime)
}

// wronglyKeptOrChanged checks that random values change only when they should. It reports a value
// that changed between the steps from and to although it normally stays the same, such as a
// password that was generated again. It also reports a value that stayed although it normally
// changes. before and got are the states after those two steps.
func (e *expectation) wronglyKeptOrChanged(from, to int, before, got state) (changes []change) {
	for _, p := range e.followed(before) {
		if got.at(p).raw == "" {
			continue // compare reports a missing value
		}
		alwaysStays, alwaysChanges := e.usualBehaviour(from, to, p)
		stayed := stays(p, before, got)

		// A timestamp can stay the same because both steps ran within one second. That cannot happen
		// to a restart time, for which run.step waits until the next second.
		mayStayByChance := got.at(p).plain == someTime && !got.isRestartTime(p)

		switch {
		case stayed && alwaysChanges && !mayStayByChance:
			changes = append(changes, change{place: p, broken: "did not change, but does in a run without faults"})
		case !stayed && alwaysStays && p.field == uidField:
			changes = append(changes, change{place: p, broken: "changed: the object was recreated, which does not happen in a run without faults"})
		case !stayed && alwaysStays:
			changes = append(changes, change{place: p, broken: "changed, but does not in a run without faults"})
		}
	}
	return changes
}

// usualBehaviour reports what happens to the value at p between two steps in the runs without a
// fault. Both results are false if the runs disagree, or if one of them lacks the value.
func (e *expectation) usualBehaviour(from, to int, p place) (alwaysStays, alwaysChanges bool) {
	alwaysStays, alwaysChanges = true, true
	for _, run := range e.runsThatReached(to) {
		if run[from].at(p).raw == "" || run[to].at(p).raw == "" {
			return false, false
		}
		if stays(p, run[from], run[to]) {
			alwaysChanges = false
		} else {
			alwaysStays = false
		}
	}
	return alwaysStays, alwaysChanges
}
