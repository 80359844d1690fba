// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

// The syntax of DNS subdomains, and of the names and values of labels.
const (
	subdomainPattern = `[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*`
	labelPattern     = `[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?`
)

// hasAdmissionWebhooks reports whether the installer has a mutating or validating webhook.
func (in *installer) hasAdmissionWebhooks() bool {
	return len(in.ofKind("MutatingWebhookConfiguration"))+len(in.ofKind("ValidatingWebhookConfiguration")) > 0
}

// admissionSettings returns the settings of the admission webhooks. If the installer has no such
// webhooks, the settings are not documented. The schema still accepts them, because helm upgrade
// --reuse-values carries their defaults over from a release that had webhooks.
func (in *installer) admissionSettings() []setting {
	timeoutType := fields{"type": []string{"integer", "string", "null"}, "minimum": 1, "maximum": 30, "pattern": `^([1-9]|[12][0-9]|30)?$`}
	policyType := fields{"type": []string{"string", "null"}, "enum": []any{"Fail", "Ignore", "", nil}}

	settings := []setting{
		{"webhook.exemptNamespaces", anyType, []any{},
			"Additional namespaces to exempt from all admission webhooks, such as the network plugin's."},
		{"webhook.timeoutSeconds", timeoutType, nil, "Overrides the timeout of all admission webhooks, from 1 to 30 seconds."},
		{"webhook.failurePolicy", policyType, nil, "Overrides the failure policy of all admission webhooks: Fail or Ignore.\n" +
			"Ignore lets unchecked objects through whenever a webhook is unreachable or times out."},
		{"webhook.namespaceSelector", selectorType(), nil,
			"Calls the admission webhooks only for namespaces that also match this label selector,\n" +
				"such as {matchLabels: {team: a}}."},
		{"webhook.objectSelector", selectorType(), nil, "Calls the admission webhooks only for objects that also match this label selector.\n" +
			"Users who can set an object's labels can then bypass the webhooks."},
	}
	if !in.hasAdmissionWebhooks() {
		for i := range settings {
			settings[i].help = ""
		}
	}
	return settings
}

// selectorType returns the JSON schema of a label selector. It rejects unknown fields, because a
// misspelled one would leave the webhooks unrestricted without an error.
func selectorType() fields {
	key := fields{"type": "string", "pattern": "^(" + subdomainPattern + "/)?" + labelPattern + "$"}
	// Helm parses label values such as 1 and true as a number and a boolean.
	value := func(moreTypes ...string) fields {
		return fields{"type": append([]string{"string", "number", "boolean"}, moreTypes...), "minimum": 0, "pattern": "^(" + labelPattern + ")?$"}
	}

	expression := fields{
		"type":                 "object",
		"additionalProperties": false,
		"required":             []string{"key", "operator"},
		"properties": fields{
			"key":      key,
			"operator": fields{"enum": []string{"In", "NotIn", "Exists", "DoesNotExist"}},
			"values":   fields{"type": []string{"array", "null"}, "items": value()},
		},
		"if":   fields{"properties": fields{"operator": fields{"enum": []string{"In", "NotIn"}}}},
		"then": fields{"required": []string{"values"}, "properties": fields{"values": fields{"type": "array", "minItems": 1}}},
		"else": fields{"properties": fields{"values": fields{"maxItems": 0}}},
	}
	return fields{
		"type":                 []string{"object", "null"},
		"additionalProperties": false,
		"properties": fields{
			"matchLabels":      fields{"type": []string{"object", "null"}, "propertyNames": key, "additionalProperties": value("null")},
			"matchExpressions": fields{"type": []string{"array", "null"}, "items": expression},
		},
	}
}
