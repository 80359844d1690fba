// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"regexp"
	"slices"
)

// accepted has a regular expression for each known difference between Apply and Create or Update.
// It is matched against the failure that the test would print for the smallest history, which has
// the form "[upgrade |edit ]SYMPTOM: FIELDS | HISTORY | DETAIL". fixture.run explains the symptoms.
//
// "Children" in docs/troubleshooting.md and the comment of keep.Children.Apply name the differences
// that a user would notice.
var accepted = []string{
	// On Create, the server fills in these fields if they are not set. Sending them would change
	// existing children at an upgrade.
	`^differs: Job as created .* metadata\.labels\.\w+ is missing`,
	`^differs: Widget as created .* spec\.\S+ is missing`,

	// The server keeps a default that it derived from an earlier value of another field.
	`^(upgrade )?differs: .* \S+\.imagePullPolicy is `,
	`^(upgrade )?differs: .* spec\.(ipFamilyPolicy|ipFamilies|dataSource|dataSourceRef|completions)\S* is .*Update does no better`,
	`^(upgrade )?differs: .* spec\.updateStrategy\.rollingUpdate\.(partition|maxUnavailable) is \d, and after Create missing`,
	`^(upgrade )?differs: spec\.allocateLoadBalancerNodePorts .*nodePort is allocated, and after Create missing`,

	// A headless Service without a selector got both IP families, and keeps them.
	`^refused: spec\.ipFamilies Invalid value .*"IPv6": not configured on this cluster`,

	// Fields that an old release sets after a rollback stay. If Apply took them over in each
	// reconcile, it would also remove what an operator patches in on purpose.
	`^after a rollback `,

	// When Apply undoes an edit, it resets neither a custom resource, nor a whole spec, nor
	// anything outside the spec.
	`^edit refused: (spec\.backup|spec\.defaultBackend|webhooks\.clientConfig) `,
	// It also keeps what somebody has added: a ban on privilege escalation, and named ports, beside
	// which ours needs a name too.
	`^edit refused: .* edit\(.*allowPrivilegeEscalation:false.*\) apply\(.*cannot set .allowPrivilegeEscalation`,
	`^edit refused: .*spec\.ports\[\d]\.name: Required`,
	`^edit not replaced: immutable Forbidden `, // Replace deletes a child only when the operator asks for something new

	// An empty object or list means the same as a missing one.
	`^(upgrade |edit )?differs: an empty object in a pod `,
	`^(upgrade |edit )?differs: .* is missing, and after Create \[]`,

	// No field manager owns an empty list of type map.
	`^(upgrade |edit )?differs: .* spec\.routes is \[], and after Create missing`,

	// Zero means the same as no value here, and a second write changes no field.
	`^upgrade differs: .* spec\.behavior\.scaleUp\.stabilizationWindowSeconds is missing, and after Create 0$`,
	`^(upgrade |edit )?written twice: \[(generation)?] `,

	// The server drops these fields, so they always seem to be missing.
	`^written each time: Service .*(sessionAffinityConfig|internalTrafficPolicy.*ExternalName).* \| \[]$`,

	// The server panics if a Service becomes headless, loses its selector and prefers two IP
	// families at once.
	`^not replaced: Service .*INTERNAL_ERROR`,
}

// isAccepted reports whether a failure message describes a known difference.
func isAccepted(line string) bool {
	return slices.ContainsFunc(accepted, func(pattern string) bool {
		return regexp.MustCompile(pattern).MatchString(line)
	})
}
