// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package missing

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// OwnNamespace stands for the namespace of the operator, as in markers.
const OwnNamespace = "system"

// Permission is the right to use one verb on one resource or URL.
type Permission struct {
	Verb      string
	Group     string
	Resource  string // with its subresource, as in a role
	Namespace string // empty for all
	Name      string // empty for all
	URL       string // instead of all but Verb
}

// covers reports whether who has p may also do other.
func (p Permission) covers(other Permission) bool {
	matches := func(rule, value string) bool { return rule == "*" || rule == value }
	if !matches(p.Verb, other.Verb) {
		return false
	}
	if p.URL != "" || other.URL != "" {
		prefix, open := strings.CutSuffix(p.URL, "*")
		return p.URL == other.URL || open && other.URL != "" && strings.HasPrefix(other.URL, prefix)
	}
	return matches(p.Group, other.Group) && matches(p.Resource, other.Resource) &&
		(p.Namespace == "" || p.Namespace == other.Namespace) && (p.Name == "" || p.Name == other.Name)
}

func anyCovers(rules []Permission, p Permission) bool {
	return slices.ContainsFunc(rules, func(rule Permission) bool { return rule.covers(p) })
}

// marker returns the line that permits p, up to its verb. role is empty for the manager's role.
func (p Permission) marker(role string) string {
	if p.URL != "" {
		return "// " + markerPrefix + "urls=" + p.URL + ",verbs="
	}
	text := "// " + markerPrefix + "groups=" + cmp.Or(p.Group, `""`) + ",resources=" + p.Resource
	if p.Namespace != "" {
		text += ",namespace=" + p.Namespace
	}
	if strings.ContainsAny(p.Name, ":;, ") { // controller-gen would end the name there
		text += ",resourceNames=" + strconv.Quote(p.Name)
	} else if p.Name != "" {
		text += ",resourceNames=" + p.Name
	}
	if role != "" {
		text += ",roleName=" + role
	}
	return text + ",verbs="
}

// describe returns p in words, up to its verb.
func (p Permission) describe() string {
	what := strings.TrimSuffix(p.Resource+"."+p.Group, ".")
	switch {
	case p.URL != "":
		return p.URL + ": "
	case p.Namespace == "":
		return what + " in the whole cluster: "
	case p.Namespace == OwnNamespace:
		return what + " in the operator's namespace: "
	}
	return what + " in the namespace " + p.Namespace + ": "
}

// Install says what the manifests install.
type Install struct {
	HasClusterRole bool
	// Trusting are the names of the webhook configurations and CRDs that need the operator's CA.
	Trusting []string
	// CertificateSecret is the Secret in which the operator keeps the certificate of its webhooks, or empty if it makes none.
	CertificateSecret string
	// BindsCARole is set if there is a binding for CARole.
	BindsCARole bool
}

// GetsCA reports whether p is for a named object of a kind that can have a caBundle.
func (p Permission) GetsCA() bool {
	return p.Name != "" && slices.Contains([]string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations", "customresourcedefinitions"}, p.Resource)
}

// Permissions returns what to do about requests that the operator's roles do not permit.
func (p *Project) Permissions(refused []Permission, install Install) List {
	var entries []entry
	for _, request := range refused {
		inWords := entry{text: request.describe(), verb: request.Verb}
		switch {
		case !install.HasClusterRole && request.Namespace == "":
			inWords.section = rolesOnly
		case anyCovers(p.role, request):
			inWords.section = notGranted
		case anyCovers(p.markers, request):
			inWords.section = notGenerated
		case p.isForCertificate(request, install):
			entries = append(entries, p.certificateMarkers(request, install)...)
			continue
		default:
			entries = append(entries, p.newMarkers(request)...)
			continue
		}
		entries = append(entries, inWords)
	}
	return listOf(entries...)
}

// newMarkers returns the markers for a request, and for those that will follow it.
func (p *Project) newMarkers(request Permission) (entries []entry) {
	rule := request // the names and namespaces of a test are not those of a real cluster
	// Without its name, bind would let the operator make itself cluster-admin.
	if request.Verb != "bind" {
		rule.Name = ""
	}
	if request.Namespace != OwnNamespace {
		rule.Namespace = ""
	}
	add := func(resource string, verbs ...string) {
		r := rule
		r.Resource = resource
		entries = append(entries, p.lacking(r, "", verbs...)...)
	}
	add(rule.Resource, request.Verb)
	add(rule.Resource, p.laterVerbs(request)...)
	// Some clusters demand this from whoever sets an owner reference.
	if kind, ok := strings.CutSuffix(rule.Resource, "/status"); ok && p.defines(rule.Group, kind) {
		add(kind+"/finalizers", "update")
	}

	// With the marker alone, a call that is meant to write the status would succeed and do nothing.
	if (rule.Verb == "update" || rule.Verb == "patch") && p.hasStatusSubresource(rule.Group, rule.Resource) {
		entries = append(entries, entry{section: statusNote})
	}
	return entries
}

// lacking returns the markers for those verbs of a rule that no marker of the project permits.
func (p *Project) lacking(rule Permission, role string, verbs ...string) (entries []entry) {
	for _, verb := range verbs {
		rule.Verb = verb
		if !anyCovers(p.markers, rule) {
			entries = append(entries, entry{markers, rule.marker(role), verb, rule})
		}
	}
	return entries
}

// laterVerbs returns what the operator will need after a request, although a short test may not get that far.
func (p *Project) laterVerbs(request Permission) (verbs []string) {
	switch {
	case request.Verb == "list" || request.Verb == "watch":
		return []string{"get", "list", "watch"} // a cache
	case request.Verb != "create" || strings.Contains(request.Resource, "/") || strings.HasSuffix(request.Resource, "reviews"):
		return nil
	case request.Resource == "events":
		return []string{"patch"} // an event that repeats
	case request.Resource == "leases":
		return []string{"get", "update"}
	case request.Name != "": // only an apply has a name before its object exists
		if p.mentions("keep.Children") {
			return []string{"patch", "delete"}
		}
		return nil
	}
	if p.mentions("CreateOrUpdate(") {
		verbs = append(verbs, "update")
	}
	if p.mentions("CreateOrPatch(") {
		verbs = append(verbs, "patch")
	}
	return verbs
}
