// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"reflect"
	"strconv"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the chart's boolean values. The manifests from which a chart is generated
// determine each default. Sometimes they fix the value, so that the opposite cannot be obeyed.

// clusterRole returns a further YAML document: a ClusterRole that permits one verb, and has the
// given value for the label aggregate-to-edit.
func clusterRole(name, aggregateToEdit, verb string) string {
	return fmt.Sprintf(`
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole,
  metadata: {name: %s, labels: {%s: %q}}, rules: [{verbs: [%s]}]}`,
		name, aggregateLabel, aggregateToEdit, verb)
}

// Edits of operator.yaml that each fix one value.
var (
	withoutServiceAccount = edit{from: "kind: ServiceAccount\n", to: "kind: ConfigMap\n"}
	withMetricsOff        = edit{from: "address=:8443", to: "address=0"}
	withKeepAnnotation    = edit{
		from: "{name: backups.acme.io}",
		to:   "{name: backups.acme.io, annotations: {helm.sh/resource-policy: keep}}",
	}
)

// effectiveValues infers the boolean values from the objects that were rendered.
func effectiveValues(t *testing.T, release renderedObjects) map[string]bool {
	hasKind := map[string]bool{}
	for _, obj := range release {
		hasKind[obj.GetKind()] = true
	}
	if !hasKind["Deployment"] {
		return map[string]bool{"manager.enabled": false}
	}

	editor, crd := release["ClusterRole editor"], release["CustomResourceDefinition backups.acme.io"]
	return map[string]bool{
		"manager.enabled":             true,
		"manager.hostNetwork":         find(release[deployment].Object, podSpec)[0]["hostNetwork"] == true,
		"podDisruptionBudget.enabled": hasKind["PodDisruptionBudget"],
		"serviceAccount.enabled":      hasKind["ServiceAccount"],
		"rbac.aggregateToEdit":        editor != nil && editor.GetLabels()[aggregateLabel] == "true",
		"crd.enabled":                 hasKind[crdKind],
		"crd.keep":                    crd != nil && crd.GetAnnotations()["helm.sh/resource-policy"] == "keep",
		"metrics.enabled":             release.parsedFlags(t).metricsEnabled(),
		"metrics.secure":              release.parsedFlags(t).secureMetrics,
		"prometheus.enabled":          hasKind["ServiceMonitor"],
		"networkPolicy.enabled":       hasKind["NetworkPolicy"],
	}
}

// A booleanCase describes how a value behaves with certain manifests. The opposite of the default
// must be obeyed, unless one of the last two fields is set.
type booleanCase struct {
	name            string
	manifests       string
	defaultValue    bool
	oppositeError   string // The opposite is rejected with an error that contains this.
	oppositeIgnored bool   // The opposite is accepted, but has no effect.
}

// booleanCases returns the cases for each value, by the value's path.
func booleanCases(t *testing.T) map[string][]booleanCase {
	plain := operatorYAML(t)
	plus := func(apiVersion, kind string) string {
		return plain + fmt.Sprintf(`
---
{apiVersion: %s, kind: %s, metadata: {name: own, namespace: backup-system},
  spec: {selector: {matchLabels: {app: backup}}}}`, apiVersion, kind)
	}

	return map[string][]booleanCase{
		"manager.enabled": {{name: "a Deployment", manifests: plain, defaultValue: true}},
		"manager.hostNetwork": {
			{name: "no field", manifests: plain},
			{name: "false", manifests: operatorYAML(t, withPodField("hostNetwork: false"))},
			{name: "true", manifests: operatorYAML(t, withPodField("hostNetwork: true")), defaultValue: true},
		},
		"podDisruptionBudget.enabled": {
			{name: "two replicas", manifests: operatorYAML(t, withTwoReplicas), defaultValue: true},
			{name: "a budget", manifests: plus("policy/v1", "PodDisruptionBudget"), defaultValue: true},
		},
		"serviceAccount.enabled": {
			{name: "an account", manifests: plain, defaultValue: true},
			{name: "no account", manifests: operatorYAML(t, withoutServiceAccount), oppositeIgnored: true},
		},
		"rbac.aggregateToEdit": {
			{name: "no label", manifests: plain, oppositeError: "needs a ClusterRole with the label"},
			{name: "false", manifests: plain + clusterRole("editor", "false", "create")},
			{
				name: "true", manifests: plain + clusterRole("editor", "true", "create"),
				defaultValue: true, oppositeError: "aggregate editor to the edit role",
			},
			{
				name:      "true for reading",
				manifests: plain + clusterRole("editor", "false", "create") + clusterRole("viewer", "true", "get"),
			},
		},
		"crd.enabled": {{name: "a CRD", manifests: plain, defaultValue: true}},
		"crd.keep": {
			{name: "no annotation", manifests: plain, defaultValue: true},
			{
				name: "the annotation", manifests: operatorYAML(t, withKeepAnnotation),
				defaultValue: true, oppositeError: "annotate backups.acme.io",
			},
		},
		"metrics.enabled": {
			{name: "an address", manifests: plain, defaultValue: true},
			{name: "the address 0", manifests: operatorYAML(t, withMetricsOff), oppositeIgnored: true},
		},
		"metrics.secure": {
			{name: "no flag", manifests: plain, defaultValue: true},
			{name: "true", manifests: operatorYAML(t, withFlag("--metrics-secure=true")), defaultValue: true},
			{
				name: "false", manifests: operatorYAML(t, withFlag("--metrics-secure=false")),
				oppositeError: "--metrics-secure=true to manager.args",
			},
		},
		"prometheus.enabled": {
			{name: "no monitor", manifests: plain},
			{name: "a monitor", manifests: plus("monitoring.coreos.com/v1", "ServiceMonitor"), defaultValue: true},
		},
		"networkPolicy.enabled": {
			{name: "no policy", manifests: plain},
			{name: "a policy", manifests: plus("networking.k8s.io/v1", "NetworkPolicy"), defaultValue: true},
		},
	}
}

// The README shows the real default of each value, and the opposite has the expected result.
func TestBooleanValues(t *testing.T) {
	t.Parallel()
	for path, cases := range booleanCases(t) {
		for _, tc := range cases {
			t.Run(path+" with "+tc.name, func(t *testing.T) {
				t.Parallel()
				checkBooleanValue(t, path, tc)
			})
		}
	}
}

func checkBooleanValue(t *testing.T, path string, tc booleanCase) {
	const values = "serviceAccount: {name: mine}" // serviceAccount.enabled=false needs a name.
	chart := newChart(t, tc.manifests)
	effectWith := func(flags ...string) bool {
		effect, found := effectiveValues(t, chart.render(t, values, flags...))[path]
		if !found {
			t.Errorf("with %q, the release does not show the effect of %s", flags, path)
		}
		return effect
	}
	same := fmt.Sprintf("%s=%t", path, tc.defaultValue)
	opposite := fmt.Sprintf("%s=%t", path, !tc.defaultValue)

	chart.wantREADMEDefault(t, path, strconv.FormatBool(tc.defaultValue))
	expect.Equal(t, "effect without the value", effectWith(), tc.defaultValue)
	expect.Equal(t, "effect of "+same, effectWith("--set", same), tc.defaultValue)

	switch {
	case tc.oppositeError != "":
		for _, flag := range []string{"--set", "--set-string"} {
			_, err := chart.tryRender(t, values, flag, opposite)
			wantErrorWith(t, err, path, tc.oppositeError)
		}
	case tc.oppositeIgnored:
		expect.Equal(t, "effect of "+opposite, effectWith("--set", opposite), tc.defaultValue)
	default:
		expect.Equal(t, "effect of "+opposite, effectWith("--set", opposite), !tc.defaultValue)
	}
}

func TestEachBooleanValueHasACase(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t), webhooksYAML(t))
	installer, err := readInstaller(chart.projectDir)
	must(t, err)

	cases := booleanCases(t)
	for _, setting := range documented(installer.settings()) {
		isBoolean := reflect.DeepEqual(setting.schema, booleanType)
		if isBoolean && len(cases[setting.path]) == 0 {
			t.Errorf("booleanCases has no case for %s", setting.path)
		}
	}
}

// If only role a is aggregated, the value has no default. It can add role b, but cannot remove a.
func TestAggregationOfSomeKinds(t *testing.T) {
	t.Parallel()
	roles := clusterRole("a", "true", "create") + clusterRole("b", "false", "create")
	chart := newChart(t, operatorYAML(t)+roles)
	chart.wantREADMEDefault(t, "rbac.aggregateToEdit", "null")

	release := chart.render(t, noValues)
	release.wantFields(t, "ClusterRole b", "metadata.labels", aggregateLabel+": 'false'")

	release = chart.render(t, "rbac: {aggregateToEdit: true}")
	release.wantFields(t, "ClusterRole b", "metadata.labels", aggregateLabel+": 'true'")

	_, err := chart.tryRender(t, "rbac: {aggregateToEdit: false}")
	wantErrorWith(t, err, "rbac.aggregateToEdit cannot be false", "aggregate a to")
}

// A value that contradicts the manifests is accepted if it is harmless, or other values satisfy it.
func TestValuesThatAreTrueAfterAllAreAccepted(t *testing.T) {
	t.Parallel()
	// These manifests fix every value that can be fixed.
	operator := operatorYAML(t,
		withFlag("--metrics-secure=false"), withMetricsOff, withoutServiceAccount, withKeepAnnotation)
	chart := newChart(t, operator+clusterRole("editor", "true", "create"))

	for _, values := range []string{
		chart.readFile(t, "values.yaml"),
		"watchNamespaces: [a]",
		"{watchNamespaces: [a], rbac: {aggregateToEdit: false}}", // No ClusterRole is rendered.
		"crd: {enabled: false, keep: false}",
		"serviceAccount: {enabled: false}",
		"metrics: {enabled: true, port: 1}",
		"metrics: {enabled: false, secure: true}",
		"{metrics: null, rbac: null, crd: null, serviceAccount: null}",
	} {
		chart.wantAccepted(t, values)
	}

	// manager.args overrides the flags in the manifests.
	release := chart.render(t, `
metrics: {enabled: true, secure: true}
prometheus: {enabled: true}
manager: {args: [-metrics-secure, --metrics-bind-address, ":8443"]}`)
	release.wantFields(t, monitor, "spec.endpoints", "scheme: https")
}

// Without the flag, the manifests do not prove that the metrics are off: a script may pass it.
func TestMetricsWithoutTheFlag(t *testing.T) {
	t.Parallel()
	const offByDefault = `flags.StringVar(&address, "metrics-bind-address", "0", "")`
	operator := operatorRunning(t, invocation{command: "/entrypoint.sh"})

	chart := newChartWithSource(t, folder{"cmd/main.go": []byte(offByDefault)}, operator)

	chart.wantREADMEDefault(t, "metrics.enabled", "true")
	chart.wantAccepted(t, "{metrics: {enabled: true}, prometheus: {enabled: true}}")
}
