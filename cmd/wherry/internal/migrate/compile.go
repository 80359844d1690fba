// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// compile compiles all packages of p and their tests, without linking them. It returns the
// compiler's error messages, or "" if everything compiles.
func compile(ctx context.Context, p *project) string {
	// -export makes go list compile the packages, and -gcflags=-e lifts the limit on the number of
	// reported errors.
	err := p.goInWorkspace(ctx, "list", "-mod=readonly", "-buildvcs=false", "-export", "-test", "-gcflags=-e", "./...")
	if err == nil {
		return ""
	}

	// The first line of the error names the command, and the rest is its standard error.
	_, stderr, _ := strings.Cut(err.Error(), "\n")

	// Match each message with its indented continuation lines, skipping the "# package" headers. A
	// message can appear twice, because a package is compiled both with and without its tests.
	var messages []string
	for _, message := range regexp.MustCompile(`(?m)^[^#\s].*(\n\t.*)*`).FindAllString(stderr, -1) {
		if !slices.Contains(messages, message) {
			messages = append(messages, message)
		}
	}
	return cmp.Or(strings.Join(messages, "\n"), err.Error())
}

// remedies maps compiler errors, as regular expressions, to advice. It covers the API changes in
// Kubernetes, and in controller-runtime since v0.22, that inspect cannot find from syntax alone.
var remedies = []struct{ pattern, remedy string }{
	{`(SubResource|Status)\w+ \(missing method Apply\)`,
		"add this method to the type: Apply(context.Context, runtime.ApplyConfiguration, ...client.SubResourceApplyOption) error"},
	{`\.(Client|Writer|WithWatch) \(missing method Apply\)`,
		"add this method to the type: Apply(context.Context, runtime.ApplyConfiguration, ...client.ApplyOption) error"},
	{`method GetEventRecorder\)`, "add this method to the type: GetEventRecorder(name string) recorder.EventRecorder"},
	{`missing method GetConverterRegistry\)`, "add this method to the type: GetConverterRegistry() conversion.Registry"},
	{`missing method HasSyncedChecker\)`, "add this method to the type: HasSyncedChecker() toolscache.DoneChecker"},
	{`wrong type for method Default\)`, "change Default to accept a pointer to your API type, or register it with WithCustomDefaulter"},
	{`wrong type for method Validate\w+\)`,
		"change the Validate methods to accept pointers to your API type, or register them with WithCustomValidator"},
	{`WebhookBuilder.* without instantiation`, "use builder.WebhookBuilder[*T], where T is your API type"},
	{`cannot assign to .*\.Synced |\.SyncedLock undefined`,
		"create the informer with controllertest.NewFakeInformer(), and call its Synced method"},
	{`provid(es|ing) package k8s\.io/(api|client-go)/`, "Kubernetes has removed this package: use another version of its API"},
}

// explain returns advice for each error that it recognizes in the output of compile.
func explain(diagnostics string, mod *modfile.File) (found []string) {
	// The groups are the "file:line" of an error and its message.
	for _, m := range regexp.MustCompile(`(?m)^(\S.*?\.go:\d+):\d+: (.*)`).FindAllStringSubmatch(diagnostics, -1) {
		place, advice := filepath.ToSlash(m[1]), ""
		for _, r := range remedies {
			if regexp.MustCompile(r.pattern).MatchString(m[2]) {
				advice = strings.TrimPrefix(place, "./") + ": " + r.remedy
			}
		}

		// An error in the module cache, where paths contain "/MODULE@", means that a dependency
		// does not compile. Suggest upgrading it, except for k8s.io modules, whose versions have to
		// suit Wherry.
		for _, r := range mod.Require {
			if escapedPath, err := module.EscapePath(r.Mod.Path); err == nil &&
				strings.Contains(place, "/"+escapedPath+"@") && !strings.HasPrefix(escapedPath, "k8s.io/") {
				advice = fmt.Sprintf("go.mod:%d: %s does not compile with these versions: try `go get %s@latest`", r.Syntax.Start.Line, r.Mod, r.Mod.Path)
			}
		}

		if advice != "" && !slices.Contains(found, advice) {
			found = append(found, advice)
		}
	}
	return found
}

// editsSince returns general advice for an operator written for the given version of
// controller-runtime. It returns nothing for v0.22 up to the version whose API Wherry has, because
// inspect and explain point to the individual lines to edit for those.
func editsSince(version string) []string {
	minor, wherryMinor := semver.MajorMinor(version), semver.MajorMinor(origin.API)
	mismatch := fmt.Sprintf("This operator is written for controller-runtime %s, but Wherry implements the %s API", minor, wherryMinor)
	if semver.Compare(minor, wherryMinor) > 0 {
		return []string{mismatch + ": remove any use of newer APIs"}
	}

	var edits []string
	for _, e := range []struct{ version, edit string }{
		{"v0.22", mismatch + ": see controller-runtime's release notes for the changes required up to v0.22"},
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
