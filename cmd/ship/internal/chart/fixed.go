// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

const (
	aggregateLabel = "rbac.authorization.k8s.io/aggregate-to-edit"

	// fixedListPath is the key of a list in values.yaml. The list holds the paths of the fixed values
	// (see fixedValue) that the chart enforces.
	//
	// The list keeps upgrades from failing. helm upgrade --reuse-values replaces values.yaml with the
	// previous release's values, and the templates then cannot tell an old default from a choice by
	// the user. But the list is replaced along with the rest, so a path that is missing from it was
	// not fixed in the previous release. For those paths, the templates warn instead of failing. This
	// does not work for a subchart, whose values.yaml is merged rather than replaced, so a subchart's
	// upgrade fails.
	fixedListPath = "fixedByManifests"
)

// A fixedValue is a boolean chart value that the user cannot change, because the project's
// manifests already decide it. For example, if the manifests annotate a CRD with
// helm.sh/resource-policy: keep, then crd.keep cannot be false.
//
// The chart rejects the opposite setting rather than obeying it, because that setting may just come
// from a copy of an older values.yaml, and obeying it could revoke permissions, break scrapes or
// delete CRDs.
type fixedValue struct {
	Path           string `json:"path"`
	ForbiddenValue bool   `json:"rejected"` // the opposite of what the manifests determine
	Reason         string `json:"reason"`   // completes a sentence such as "crd.keep cannot be false: "

	partial  bool // the manifests determine it only for some objects
	harmless bool // ignoring the opposite choice does no harm, so it gets a warning instead of an error
}

// inherited marks a setting's default as coming from the manifests. The README shows the value, but
// values.yaml contains null, so that --reuse-values does not carry it over to a chart with
// different manifests.
type inherited struct {
	value any // true or false, or nil if the manifests differ from kind to kind
}

// fixedValues returns the values that the installer's manifests determine.
func (in *installer) fixedValues() []fixedValue {
	return slices.Concat(in.fixedAccount(), in.fixedAggregation(), in.fixedCRDs(), in.fixedMetrics())
}

func (in *installer) fixedAccount() []fixedValue {
	for _, account := range in.ofKind("ServiceAccount") {
		if account.GetNamespace() == in.namespace() && account.GetName() == textAt(in.pod, "serviceAccountName") {
			return nil
		}
	}
	return []fixedValue{{
		Path:           "serviceAccount.enabled",
		ForbiddenValue: true,
		Reason:         "the chart's manifests have no ServiceAccount for the operator. Set serviceAccount.name to use an existing one.",
		harmless:       true,
	}}
}

func (in *installer) fixedAggregation() []fixedValue {
	var aggregated []string
	partial := false
	for _, role := range in.ofKind("ClusterRole") {
		switch label, found := role.GetLabels()[aggregateLabel]; {
		case label == "true" && !isReadOnly(role):
			aggregated = append(aggregated, role.GetName())
		case found && label != "true":
			partial = true
		}
	}
	if len(aggregated) == 0 {
		return nil
	}

	return []fixedValue{{
		Path:           "rbac.aggregateToEdit",
		ForbiddenValue: false,
		Reason: fmt.Sprintf("the chart's manifests aggregate %s to the edit role, so all users with that role have write access. "+
			"Only setting watchNamespaces omits the aggregation.", strings.Join(aggregated, ", ")),
		partial: partial,
	}}
}

// isReadOnly reports whether a ClusterRole permits nothing but get, list and watch.
func isReadOnly(role *object) bool {
	for _, rule := range find(role.Object, "rules") {
		for _, verb := range texts(rule, "verbs") {
			if verb != "get" && verb != "list" && verb != "watch" {
				return false
			}
		}
	}
	return role.Object["aggregationRule"] == nil
}

func (in *installer) fixedCRDs() []fixedValue {
	var kept []string
	for _, crd := range in.ofKind(crdKind) {
		if strings.EqualFold(strings.TrimSpace(crd.GetAnnotations()["helm.sh/resource-policy"]), "keep") { // as Helm compares it
			kept = append(kept, crd.GetName())
		}
	}
	if len(kept) == 0 {
		return nil
	}

	return []fixedValue{{
		Path:           "crd.keep",
		ForbiddenValue: false,
		Reason: fmt.Sprintf("the chart's manifests annotate %s with helm.sh/resource-policy: keep, which prevents deletion.",
			strings.Join(kept, ", ")),
	}}
}

func (in *installer) fixedMetrics() (fixed []fixedValue) {
	if workload.Flag(in.container, addressFlag) == "0" {
		fixed = append(fixed, fixedValue{
			Path:           "metrics.enabled",
			ForbiddenValue: true,
			Reason:         "the chart's manifests do not enable the metrics. To enable them, add --metrics-bind-address=:8443 to manager.args.",
			harmless:       true,
		})
	}

	if secure, err := strconv.ParseBool(workload.Flag(in.container, workload.SecureFlag)); err == nil && !secure {
		fixed = append(fixed, fixedValue{
			Path:           "metrics.secure",
			ForbiddenValue: true,
			Reason:         "the chart's manifests have --metrics-secure=false. To override that, add --metrics-secure=true to manager.args.",
		})
	}
	return fixed
}

// withFixedValues corrects the defaults and the help of the settings that are fixed, and appends
// the setting that lists the enforced ones.
func withFixedValues(settings []setting, fixed []fixedValue) []setting {
	var enforced []string
	for _, f := range fixed {
		i := slices.IndexFunc(settings, func(s setting) bool { return s.path == f.Path })
		settings[i] = f.correct(settings[i])
		if !f.harmless {
			enforced = append(enforced, f.Path)
		}
	}
	return append(settings, fixedListSetting(enforced))
}

// correct returns the boolean setting s with its default and help text adjusted to the manifests.
func (f fixedValue) correct(s setting) setting {
	usualDefault, _ := s.value.(bool)
	switch {
	case f.partial:
		s.value = inherited{value: nil}
		s.help += "\nBy default, this applies to only some kinds."
	case usualDefault == f.ForbiddenValue:
		s.value = inherited{value: !f.ForbiddenValue}
		s.help += fmt.Sprintf("\nThe default is %t.", !f.ForbiddenValue)
	}

	if f.harmless {
		s.help += fmt.Sprintf("\nSetting it to %t has no effect: %s", f.ForbiddenValue, f.Reason)
	} else {
		s.help += fmt.Sprintf("\nIt cannot be %t: %s", f.ForbiddenValue, f.Reason)
	}
	return s
}

// fixedListSetting returns the setting that lists the paths of the enforced values. If there are
// none, the setting has no help, which keeps it out of values.yaml. The schema must still accept
// it, because --reuse-values carries it over.
func fixedListSetting(enforced []string) setting {
	list := setting{path: fixedListPath, schema: typed("array"), value: enforced}
	if len(enforced) > 0 {
		list.help = "Do not change this list. The chart uses it to recognize defaults that helm upgrade --reuse-values has carried over."
	}
	return list
}
