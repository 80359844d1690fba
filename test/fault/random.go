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

// Random values, such as generated passwords, cannot be compared between runs. This file checks
// three things about them instead: how they relate to each other (brokenLinks), the text around
// them (wrongFrames), and in which steps they change (wrongCourse).

// relation is a way in which one value can depend on another.
type relation struct {
	holds  func(a, b string) bool
	broken string // the words between a and b in the report if the relation does not hold
}

// lacks is the message of the substring relation, and also serves to identify that relation.
const lacks = "does not contain"

// relations are tried in order. findLinks relies on equality being the first.
var relations = []relation{
	{func(a, b string) bool { return a == b }, "is not the same as"},
	{strings.Contains, lacks},
	{containsEncoded, "does not contain the base64 encoding of"},
	{hasHash, "does not contain the hash of"},
	{isSignedBy, "is not signed by"},
	{fitsKey, "does not match the private key in"},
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

// link is a relation that two fields had in all runs without a fault.
type link struct {
	relation
	a, b place
}

// minRandom is the minimum length of a checked value. Shorter values could match by chance.
const minRandom = 4

// incidental matches fields that any reconcile may rewrite, so that their changes mean nothing.
var incidental = regexp.MustCompile(`(?i)(\.message|resource-?version|reconcile-?id)$|^\.status\..*(time|duration|seconds|millis|latency)$`)

// isRestartTime reports whether p is a timestamp in a pod template, which controllers write to
// restart the pods.
func (s state) isRestartTime(p place) bool {
	return s.at(p).plain == someTime && strings.HasPrefix(p.field, ".spec.template.")
}

// followed returns the fields of s whose behaviour is checked: random values, UIDs and restart
// times, unless they are too short, incidental or ignored.
func (e *expectation) followed(s state) (places []place) {
	for object, instances := range s {
		for field := range instances[0] {
			p := place{object, field}
			v := s.at(p)
			variesByRun := e.random[p] || field == uidField || s.isRestartTime(p)
			if variesByRun && len(v.raw) >= minRandom && !incidental.MatchString(field) && !e.ignores(p) {
				places = append(places, p)
			}
		}
	}
	return places
}

// always reports whether holds is true for every run without a fault that reached step.
func (e *expectation) always(step int, holds func(run []state) bool) bool {
	return !slices.ContainsFunc(e.states, func(run []state) bool { return step < len(run) && !holds(run) })
}

// findLinks returns, for each pair of random fields, the first relation that holds after step in
// all runs without a fault.
func (e *expectation) findLinks(step int) (links []link) {
	places := slices.DeleteFunc(e.followed(e.states[0][step]), func(p place) bool { return !e.random[p] })
	for _, a := range places {
		for _, b := range places {
			i := slices.IndexFunc(relations, func(r relation) bool {
				return a != b && e.always(step, func(run []state) bool { return r.holds(run[step].at(a).raw, run[step].at(b).raw) })
			})
			if i < 0 {
				continue
			}

			// Equality (index 0) is symmetric, so record it in one direction only.
			isSymmetric := i == 0
			if !isSymmetric || a.String() < b.String() {
				links = append(links, link{relations[i], a, b})
			}
		}
	}
	return links
}

// brokenLinks returns a change for each link that does not hold in got although both fields are
// set.
func (e *expectation) brokenLinks(step int, got state) (changes []change) {
	for _, l := range e.links[step] {
		if a, b := got.at(l.a).raw, got.at(l.b).raw; a != "" && b != "" && !l.holds(a, b) {
			changes = append(changes, change{place: l.a, broken: l.broken + " " + l.b.String()})
		}
	}
	return changes
}

// frame returns the value at p, with a placeholder for each random value that it is known to
// contain. For example, the frame of a configuration file is everything but its password.
func (e *expectation) frame(step int, s state, p place) string {
	parts := map[string]string{}
	for _, l := range e.links[step] {
		if part := s.at(l.b).raw; l.a == p && l.broken == lacks && part != "" {
			parts[part] = "<random>"
		}
	}
	return replacerOf(parts).Replace(s.at(p).plain)
}

// wrongFrames returns the fields of got whose frame differs from the one on which all runs without
// a fault agree.
func (e *expectation) wrongFrames(step int, got state) (changes []change) {
	for _, l := range e.links[step] {
		if l.broken != lacks || got.at(l.b).raw == "" || !l.holds(got.at(l.a).raw, got.at(l.b).raw) {
			continue
		}

		c := change{place: l.a, want: e.frame(step, e.states[0][step], l.a), got: e.frame(step, got, l.a)}
		if c.got != c.want && !slices.Contains(changes, c) &&
			e.always(step, func(run []state) bool { return e.frame(step, run[step], l.a) == c.want }) {
			changes = append(changes, c)
		}
	}
	return changes
}

// stays reports whether a field has the same value in two states. Timestamps inside a longer text
// are ignored, but a value that is only a timestamp must be equal.
func stays(p place, before, after state) bool {
	a, b := before.at(p), after.at(p)
	if a.raw == b.raw {
		return true
	}
	return a.plain == b.plain && a.plain != someTime && strings.Contains(a.plain, someTime)
}

// wrongCourse returns the random values that changed between the steps from and to although they
// stay the same without a fault, and the reverse. before and got are the states after those steps.
func (e *expectation) wrongCourse(from, to int, before, got state) (changes []change) {
	for _, p := range e.followed(before) {
		stayed := stays(p, before, got)
		expectedOpposite := e.always(to, func(run []state) bool {
			return run[from].at(p).raw != "" && run[to].at(p).raw != "" && stays(p, run[from], run[to]) != stayed
		})

		switch {
		case !expectedOpposite || got.at(p).raw == "":
		// The value behaves as it can without a fault, or is missing, which compare reports.
		case stayed && got.at(p).plain == someTime && !got.isRestartTime(p):
			// A timestamp can stay the same because both steps ran within one second.
		case stayed:
			changes = append(changes, change{place: p, broken: "did not change, but does in a run without faults"})
		case p.field == uidField:
			changes = append(changes, change{place: p, broken: "changed: the object was recreated, which does not happen in a run without faults"})
		default:
			changes = append(changes, change{place: p, broken: "changed, but does not in a run without faults"})
		}
	}
	return changes
}
