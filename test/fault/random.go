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

// Random values cannot be compared between runs, but how they relate to each other can.

// relation is a way in which one value can depend on another.
type relation struct {
	holds  func(a, b string) bool
	broken string
}

const lacks = "does not contain"

var relations = []relation{
	{func(a, b string) bool { return a == b }, "is not the same as"},
	{strings.Contains, lacks},
	{containsEncoded, "does not contain, in base64,"},
	{hasHash, "does not have the hash of"},
	{isSignedBy, "is not signed by"},
	{fitsKey, "does not fit the key in"},
}

var base64Pattern = regexp.MustCompile(`[A-Za-z0-9+/]{6,}`)

// containsEncoded reports whether a text has another inside base64, as pull secrets and kubeconfigs do.
func containsEncoded(text, part string) bool {
	return slices.ContainsFunc(base64Pattern.FindAllString(text, -1), func(word string) bool {
		decoded, err := base64.RawStdEncoding.DecodeString(word)
		return err == nil && strings.Contains(string(decoded), part)
	})
}

func hasHash(text, of string) bool {
	sum := sha256.Sum256([]byte(of))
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

// certificateIn returns nil if the text is no certificate.
func certificateIn(text string) *x509.Certificate {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil
	}
	certificate, _ := x509.ParseCertificate(block.Bytes)
	return certificate
}

// link is a relation that two fields had in all runs without a fault.
type link struct {
	relation
	a, b place
}

// minRandom is the length below which values are equal by chance.
const minRandom = 4

// incidental are fields that any reconcile may write anew.
var incidental = regexp.MustCompile(`(?i)(\.message|resource-?version|reconcile-?id)$|^\.status\..*(time|duration|seconds|millis|latency)$`)

// isRestartTime reports whether a field is a time in a pod template, which is written to restart the pods.
func (s state) isRestartTime(p place) bool {
	return s.at(p).plain == someTime && strings.HasPrefix(p.field, ".spec.template.")
}

// followed returns the fields of a state whose values are random, and mean something.
func (e *expectation) followed(s state) (places []place) {
	for object, all := range s {
		for field := range all[0] {
			p := place{object, field}
			v := s.at(p)
			if (e.random[p] || field == uidField || s.isRestartTime(p)) && len(v.raw) >= minRandom && !incidental.MatchString(field) && !e.ignores(p) {
				places = append(places, p)
			}
		}
	}
	return places
}

// always reports whether something is true of all runs without a fault that got as far as a step.
func (e *expectation) always(step int, holds func(run []state) bool) bool {
	return !slices.ContainsFunc(e.states, func(run []state) bool { return step < len(run) && !holds(run) })
}

func (e *expectation) findLinks(step int) (links []link) {
	places := slices.DeleteFunc(e.followed(e.states[0][step]), func(p place) bool { return !e.random[p] })
	for _, a := range places {
		for _, b := range places {
			i := slices.IndexFunc(relations, func(r relation) bool {
				return a != b && e.always(step, func(run []state) bool { return r.holds(run[step].at(a).raw, run[step].at(b).raw) })
			})
			if i > 0 || i == 0 && a.String() < b.String() { // equality is needed in one direction only
				links = append(links, link{relations[i], a, b})
			}
		}
	}
	return links
}

func (e *expectation) brokenLinks(step int, got state) (changes []change) {
	for _, l := range e.links[step] {
		if a, b := got.at(l.a).raw, got.at(l.b).raw; a != "" && b != "" && !l.holds(a, b) {
			changes = append(changes, change{place: l.a, broken: l.broken + " " + l.b.String()})
		}
	}
	return changes
}

// frame returns a text without the random values that it is known to contain.
func (e *expectation) frame(step int, s state, p place) string {
	parts := map[string]string{}
	for _, l := range e.links[step] {
		if part := s.at(l.b).raw; l.a == p && l.broken == lacks && part != "" {
			parts[part] = "<random>"
		}
	}
	return replacerOf(parts).Replace(s.at(p).plain)
}

// wrongFrames compares the rest of such texts, for example of a configuration file with a password.
func (e *expectation) wrongFrames(step int, got state) (changes []change) {
	for _, l := range e.links[step] {
		if l.broken != lacks || got.at(l.b).raw == "" || !l.holds(got.at(l.a).raw, got.at(l.b).raw) {
			continue
		}
		c := change{place: l.a, want: e.frame(step, e.states[0][step], l.a), got: e.frame(step, got, l.a)}
		if c.got != c.want && !slices.Contains(changes, c) && e.always(step, func(run []state) bool { return e.frame(step, run[step], l.a) == c.want }) {
			changes = append(changes, c)
		}
	}
	return changes
}

// stays reports whether a field has the same value in two states. A time in it may differ, unless it is all there is.
func stays(p place, before, after state) bool {
	a, b := before.at(p), after.at(p)
	return a.raw == b.raw || a.plain == b.plain && a.plain != someTime && strings.Contains(a.plain, someTime)
}

// wrongCourse returns the random values that changed between two steps although they stay without a fault, and the reverse.
func (e *expectation) wrongCourse(from, to int, before, got state) (changes []change) {
	for _, p := range e.followed(before) {
		stayed := stays(p, before, got)
		opposite := e.always(to, func(run []state) bool {
			return run[from].at(p).raw != "" && run[to].at(p).raw != "" && stays(p, run[from], run[to]) != stayed
		})
		switch {
		case !opposite || got.at(p).raw == "":
		case stayed && got.at(p).plain == someTime && !got.isRestartTime(p): // both steps can be in the same second
		case stayed:
			changes = append(changes, change{place: p, broken: "has stayed the same, and changes without a fault"})
		case p.field == uidField:
			changes = append(changes, change{place: p, broken: "has changed: the object was replaced, and stays without a fault"})
		default:
			changes = append(changes, change{place: p, broken: "has changed, and stays the same without a fault"})
		}
	}
	return changes
}
