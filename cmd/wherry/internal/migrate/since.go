// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"

	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// This file contains the advice that depends only on which controller-runtime version the project
// used before the migration, and not on the project's code.

// editsSince returns general advice on porting an operator that was written for the given
// controller-runtime version. It returns nothing for the versions from v0.20 through the one that
// Wherry implements, because for those, package inspect and the explain function can point to the
// exact lines to edit.
func editsSince(version string) []string {
	if hasNewerAPI(version) {
		return []string{fmt.Sprintf("This operator requires controller-runtime %s, whose API is newer than that of %s, "+
			"which Wherry implements: remove any use of newer APIs", version, origin.API)}
	}

	minor, wherryMinor := semver.MajorMinor(version), semver.MajorMinor(origin.API)
	mismatch := fmt.Sprintf("This operator is written for controller-runtime %s, but Wherry implements the %s API", minor, wherryMinor)
	var edits []string
	for _, e := range []struct{ version, edit string }{
		{"v0.20", mismatch + ": see controller-runtime's release notes for the changes required up to v0.20"},
		{"v0.16", "Manager options: use Metrics: metricsserver.Options{BindAddress: …} instead of MetricsBindAddress, " +
			"WebhookServer: webhook.NewServer(…) " +
			"instead of Port, and Cache: cache.Options{DefaultNamespaces: …} instead of Namespace"},
		{"v0.20", "Webhooks: move the Default and Validate… methods from the API type to a separate type"},
	} {
		if semver.Compare(minor, e.version) < 0 {
			edits = append(edits, e.edit)
		}
	}
	return edits
}

// silentChanges lists behaviour changes that cause no compiler error. Each was introduced by the
// given controller-runtime version or by the Kubernetes modules that it requires.
var silentChanges = []struct{ version, advice string }{
	{"v0.21", "GetConfig no longer limits the rate of requests. To keep the old limit, set QPS to 20 and Burst to 30 in its result"},
	{"v0.22", "JSON no longer has `creationTimestamp: null`. Golden files change, and so does a hash of a pod template's JSON. " +
		"If you put such a hash into the template, the pods restart once"},
	{"v0.22", "The fake client returns typed objects without TypeMeta. It returns managedFields only with WithReturnManagedFields"},
	{"v0.23", "The metric workqueue_depth has one series for each priority. Sum them in your alerts and dashboards"},
}

// printSilentChanges lists the silentChanges introduced after the given controller-runtime version.
// They are not to-do items, because the command cannot tell when the user has dealt with them.
func (p *project) printSilentChanges(version string) {
	minor := semver.MajorMinor(version)
	var lines []string
	for _, c := range silentChanges {
		if semver.Compare(minor, c.version) < 0 {
			lines = append(lines, c.advice)
		}
	}
	if len(lines) == 0 {
		return
	}

	p.say("\nCheck these changes since controller-runtime %s, which the compiler does not find:", minor)
	for _, line := range lines {
		p.say("- %s.", line)
	}
	p.say("compat/README.md in Wherry's repository has further differences.")
}
