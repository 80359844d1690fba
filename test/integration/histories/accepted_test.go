// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"regexp"
	"slices"
)

// accepted matches the known differences, in the line that the test would print for the smallest history. "Children" in
// docs/troubleshooting.md and the comment of keep.Children.Apply name those that a user would notice.
var accepted = []string{
	// Create derives these from what is not set. Sending them would change existing children at an upgrade.
	`^differs: Job as created .* metadata\.labels\.\w+ is missing`,
	`^differs: Widget as created .* spec\.\S+ is missing`,

	// The server keeps what it once derived.
	`^(upgrade )?differs: .* \S+\.imagePullPolicy is `,
	`^(upgrade )?differs: .* spec\.(ipFamilyPolicy|ipFamilies|dataSource|dataSourceRef|completions)\S* is .*Update does no better`,
	`^(upgrade )?differs: .* spec\.updateStrategy\.rollingUpdate\.(partition|maxUnavailable) is \d, and after Create missing`,
	`^(upgrade )?differs: spec\.allocateLoadBalancerNodePorts .*nodePort is allocated, and after Create missing`,
	`^refused: spec\.ipFamilies Invalid value .*"IPv6": not configured on this cluster`, // a headless Service without a selector got both

	// Taking over in each reconcile would remove what an operator patches in on purpose.
	`^after a rollback `,

	// A repair resets neither a custom resource, nor a whole spec, nor anything outside the spec.
	`^edit refused: (spec\.backup|spec\.defaultBackend|webhooks\.clientConfig) `,
	// A repair keeps what somebody has added: a ban on privilege escalation, and named ports, beside which ours needs a name too.
	`^edit refused: .* edit\(.*allowPrivilegeEscalation:false.*\) apply\(.*cannot set .allowPrivilegeEscalation`,
	`^edit refused: .*spec\.ports\[\d]\.name: Required`,
	`^edit not replaced: immutable Forbidden `, // Replace deletes a child only when the operator asks for something new

	// These change nothing that has a meaning.
	`^(upgrade |edit )?differs: an empty object in a pod `,
	`^(upgrade |edit )?differs: .* is missing, and after Create \[]`,
	`^(upgrade |edit )?differs: .* spec\.routes is \[], and after Create missing`, // no field manager owns an empty list of type map
	`^upgrade differs: .* spec\.behavior\.scaleUp\.stabilizationWindowSeconds is missing, and after Create 0$`,
	`^(upgrade |edit )?written twice: \[(generation)?] `,
	`^written each time: Service .*(sessionAffinityConfig|internalTrafficPolicy.*ExternalName).* \| \[]$`, // the server drops these fields

	// The server panics if a Service becomes headless, loses its selector and prefers two IP families at once.
	`^not replaced: Service .*INTERNAL_ERROR`,
}

func isAccepted(line string) bool {
	return slices.ContainsFunc(accepted, func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(line) })
}
