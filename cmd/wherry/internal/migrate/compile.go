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

// compile compiles all packages and their tests, without linking them, and returns the compiler's complaints.
func compile(ctx context.Context, p *project) string {
	err := p.goInWorkspace(ctx, "list", "-mod=readonly", "-buildvcs=false", "-export", "-test", "-gcflags=-e", "./...")
	if err == nil {
		return ""
	}
	_, said, _ := strings.Cut(err.Error(), "\n")
	// A package is compiled with and without its tests, so a complaint can come twice. Its further lines are indented.
	var once []string
	for _, c := range regexp.MustCompile(`(?m)^[^#\s].*(\n\t.*)*`).FindAllString(said, -1) {
		if !slices.Contains(once, c) {
			once = append(once, c)
		}
	}
	return cmp.Or(strings.Join(once, "\n"), err.Error())
}

// remedies are for the changes of controller-runtime since v0.22, and of Kubernetes, that it takes a compiler to find.
var remedies = []struct{ complaint, remedy string }{
	{`(SubResource|Status)\w+ \(missing method Apply\)`, "give that type the method Apply(context.Context, runtime.ApplyConfiguration, ...client.SubResourceApplyOption) error"},
	{`\.(Client|Writer|WithWatch) \(missing method Apply\)`, "give that type the method Apply(context.Context, runtime.ApplyConfiguration, ...client.ApplyOption) error"},
	{`method GetEventRecorder\)`, "give that type the method GetEventRecorder(name string) recorder.EventRecorder"},
	{`missing method GetConverterRegistry\)`, "give that type the method GetConverterRegistry() conversion.Registry"},
	{`missing method HasSyncedChecker\)`, "give that type the method HasSyncedChecker() toolscache.DoneChecker"},
	{`wrong type for method Default\)`, "let Default take a pointer to your kind, or register it by WithCustomDefaulter"},
	{`wrong type for method Validate\w+\)`, "let the Validate methods take pointers to your kind, or register them by WithCustomValidator"},
	{`WebhookBuilder.* without instantiation`, "write builder.WebhookBuilder[*T], with your kind for T"},
	{`cannot assign to .*\.Synced |\.SyncedLock undefined`, "make the informer with controllertest.NewFakeInformer(), and call its method Synced"},
	{`provid(es|ing) package k8s\.io/(api|client-go)/`, "Kubernetes has removed this package: use another version of its API"},
}

// explain returns what to do about those complaints of the compiler that are known.
func explain(complaints string, mod *modfile.File) (found []string) {
	for _, m := range regexp.MustCompile(`(?m)^(\S.*?\.go:\d+):\d+: (.*)`).FindAllStringSubmatch(complaints, -1) {
		place, advice := filepath.ToSlash(m[1]), ""
		for _, r := range remedies {
			if regexp.MustCompile(r.complaint).MatchString(m[2]) {
				advice = strings.TrimPrefix(place, "./") + ": " + r.remedy
			}
		}
		for _, r := range mod.Require {
			if folder, err := module.EscapePath(r.Mod.Path); err == nil && strings.Contains(place, "/"+folder+"@") && !strings.HasPrefix(folder, "k8s.io/") {
				advice = fmt.Sprintf("go.mod:%d: %s does not compile with these versions: try `go get %s@latest`", r.Syntax.Start.Line, r.Mod, r.Mod.Path)
			}
		}
		if advice != "" && !slices.Contains(found, advice) {
			found = append(found, advice)
		}
	}
	return found
}

// editsSince returns advice for a version of controller-runtime whose differences are not all found place by place.
func editsSince(version string) []string {
	minor, ours := semver.MajorMinor(version), semver.MajorMinor(origin.API)
	written := fmt.Sprintf("This operator is written for controller-runtime %s, and Wherry has the API of %s", minor, ours)
	if semver.Compare(minor, ours) > 0 {
		return []string{written + ": do without what was added since"}
	}
	var all []string
	for _, e := range []struct{ version, edit string }{
		{"v0.22", written + ": see controller-runtime's release notes for the edits up to v0.22"},
		{"v0.16", "Manager options: Metrics: metricsserver.Options{BindAddress: …} instead of MetricsBindAddress, WebhookServer: webhook.NewServer(…) " +
			"instead of Port, and Cache: cache.Options{DefaultNamespaces: …} instead of Namespace"},
		{"v0.20", "Webhooks: move the methods Default and Validate… from the API type to a type of their own"},
	} {
		if semver.Compare(minor, e.version) < 0 {
			all = append(all, e.edit)
		}
	}
	return all
}
