// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"flag"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// The chart reads and overrides the operator's flags, so it must understand a command line as
// package flag does. These tests render a chart, and parse the result with package flag.

// An invocation is the command and the args of a container, each as space-separated words.
type invocation struct{ command, args string }

// testName avoids commas, because it becomes part of a path and Helm splits --values at commas.
func (i invocation) testName() string {
	return strings.ReplaceAll(strings.TrimSpace(i.command+" "+i.args), ",", "+")
}

// operatorRunning returns the operator's manifests with the given invocation and a webhook port.
func operatorRunning(t *testing.T, run invocation) string {
	t.Helper()
	var lines []string
	if run.command != "" {
		lines = append(lines, "command: "+show(strings.Fields(run.command)))
	}
	if run.args != "" {
		lines = append(lines, "args: "+show(strings.Fields(run.args)))
	}
	return operatorYAML(t,
		edit{from: originalArgs, to: strings.Join(lines, "\n        ")},
		edit{from: "{name: health,", to: "{name: webhook-server, containerPort: 9443}, {name: health,"})
}

// operatorFlags holds the flag values that the operator would run with.
type operatorFlags struct {
	namespaces, metricsAddr, healthAddr, webhookPort string
	secureMetrics                                    bool
}

func (f operatorFlags) metricsEnabled() bool { return f.metricsAddr != "0" }

// commandLine returns the command and the args of the rendered operator.
func (release renderedObjects) commandLine() []string {
	return workload.CommandLine(release.manager())
}

// parsedFlags parses the words after "/manager", or all words if there is no such command.
func (release renderedObjects) parsedFlags(t *testing.T) (parsed operatorFlags) {
	t.Helper()
	flags := flag.NewFlagSet("manager", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&parsed.namespaces, "watch-namespaces", "", "")
	flags.StringVar(&parsed.metricsAddr, "metrics-bind-address", "0", "")
	flags.StringVar(&parsed.healthAddr, "health-probe-bind-address", ":8081", "")
	flags.StringVar(&parsed.webhookPort, "webhook-port", "9443", "")
	flags.BoolVar(&parsed.secureMetrics, "metrics-secure", true, "")
	flags.Bool("leader-elect", false, "")
	flags.Bool("dry-run", false, "")
	flags.String("region", "", "")

	words := release.commandLine()
	must(t, flags.Parse(words[slices.Index(words, "/manager")+1:]))
	if flags.NArg() > 0 {
		t.Errorf("the operator ignores %q in %q", flags.Args(), words)
	}
	return parsed
}

// wantMonitorFor checks that the ServiceMonitor fits the flags, or is rejected if the metrics are
// off.
func (chart testChart) wantMonitorFor(t *testing.T, flags operatorFlags, values string) {
	t.Helper()
	if !flags.metricsEnabled() {
		_, err := chart.tryRender(t, values, "--set=prometheus.enabled=true")
		wantErrorWith(t, err, "needs the metrics")
		return
	}

	want := "scheme: null"
	if flags.secureMetrics {
		want = "scheme: https"
	}
	release := chart.render(t, values, "--set=prometheus.enabled=true")
	release.wantFields(t, monitor, "spec.endpoints", want)
}

// flagForms are arguments that package flag accepts. They follow --metrics-bind-address=:8443.
var flagForms = []string{
	"",
	// Spellings of false.
	"-metrics-secure=0", "--metrics-secure=f", "--metrics-secure=F",
	"-metrics-secure=FALSE", "--metrics-secure=False",
	// The last occurrence wins.
	"--metrics-secure=false --metrics-secure",
	"--metrics-secure=false -metrics-secure=T",
	"--metrics-secure=1 -metrics-secure=false",
	"-metrics-bind-address=0",
	"--metrics-bind-address=0 -metrics-bind-address :8443",
	// A value is a separate word, which may begin with a dash.
	"--metrics-bind-address 0",
	"--health-probe-bind-address :8081 -webhook-port 9443",
	"--webhook-port -1 --metrics-secure=false",
	// Flags that the chart does not know.
	"--region eu --dry-run --metrics-secure=false",
	"--region - --metrics-secure=false",
}

// However the manifests spell a flag, the chart's defaults reflect it and values override it.
func TestFlagsInTheManifests(t *testing.T) {
	t.Parallel()
	invocations := []invocation{
		{command: "/manager --metrics-bind-address :8443 -metrics-secure=false"},
		{
			command: "/manager --metrics-bind-address=0 --metrics-secure=false",
			args:    "--metrics-bind-address=:8443 --metrics-secure",
		},
		{command: "/manager --metrics-bind-address", args: "0"},
		// Another program starts the operator.
		{command: "/wait-for --kubeconfig=/k -- /manager", args: "--metrics-bind-address=0 --metrics-secure=false"},
		{command: "/agent --metrics-port=9 -- /manager", args: "--metrics-bind-address=:8443"},
		{command: "/tini -- /manager", args: "--metrics-bind-address :8443 --metrics-secure=0"},
		{command: "/tini", args: "-g -- /manager --metrics-bind-address 0"},
	}
	for _, form := range flagForms {
		invocations = append(invocations, invocation{args: "--metrics-bind-address=:8443 " + form})
	}

	for _, run := range invocations {
		t.Run(run.testName(), func(t *testing.T) {
			t.Parallel()
			chart := newChart(t, operatorRunning(t, run))

			defaults := chart.render(t, noValues).parsedFlags(t)
			chart.wantREADMEDefault(t, "metrics.secure", strconv.FormatBool(defaults.secureMetrics))
			chart.wantREADMEDefault(t, "metrics.enabled", strconv.FormatBool(defaults.metricsEnabled()))
			chart.wantMonitorFor(t, defaults, noValues)

			release := chart.render(t, `
watchNamespaces: [a]
metrics: {secure: false}
webhook: {port: 2}
manager: {healthProbe: {port: 1}, args: [-metrics-bind-address, ":3"]}`)
			want := operatorFlags{namespaces: "a", healthAddr: ":1", webhookPort: "2", metricsAddr: ":3"}
			if got := release.parsedFlags(t); got != want {
				t.Errorf("%q gives the operator %+v, want %+v", release.commandLine(), got, want)
			}
		})
	}
}

// Flags in manager.args are appended unchanged, and the ServiceMonitor follows them.
func TestFlagsInTheValues(t *testing.T) {
	t.Parallel()
	chart := newChart(t, operatorYAML(t))
	for _, form := range flagForms {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			values := "manager: {args: " + show(strings.Fields(form)) + "}"

			release := chart.render(t, values)

			want := strings.Fields("--leader-elect --metrics-bind-address=:8443 " + form)
			expect.Equal(t, "command line", release.commandLine(), want)
			chart.wantMonitorFor(t, release.parsedFlags(t), values)
		})
	}
}

// A boolean flag does not take the next argument as its value.
func TestArgumentAfterABooleanFlag(t *testing.T) {
	t.Parallel()
	run := invocation{args: "--metrics-bind-address=:8443 --metrics-secure false"}
	chart := newChart(t, operatorRunning(t, run))

	release := chart.render(t, "prometheus: {enabled: true}")

	chart.wantREADMEDefault(t, "metrics.secure", "true")
	release.wantFields(t, monitor, "spec.endpoints", "scheme: https")
}

// In --watch-namespaces, the installer's namespace "backup-system" becomes the release's, which is
// called "no". The value watchNamespaces cannot be combined with the flag.
func TestWatchFlagFollowsTheRelease(t *testing.T) {
	t.Parallel()
	wantNamespaces := map[invocation]string{
		{args: "--watch-namespaces a,backup-system"}:                                  "a,no",
		{args: "-watch-namespaces=backup-system"}:                                     "no",
		{args: "--watch-namespaces=a -watch-namespaces backup-system"}:                "no",
		{command: "/manager -watch-namespaces backup-system", args: "--leader-elect"}: "no",
		{command: "/manager -watch-namespaces", args: "backup-system"}:                "no",
	}
	for run, want := range wantNamespaces {
		t.Run(run.testName(), func(t *testing.T) {
			t.Parallel()
			chart := newChart(t, operatorRunning(t, run))

			flags := chart.render(t, noValues).parsedFlags(t)
			expect.Equal(t, "watched namespaces", flags.namespaces, want)

			_, err := chart.tryRender(t, "watchNamespaces: [b]")
			wantErrorWith(t, err, "already set --watch-namespaces")
		})
	}
}

// Only the binary knows where its flags end, so the chart appends its own and moves no argument.
func TestOtherArgumentsKeepTheirPlace(t *testing.T) {
	t.Parallel()
	tests := map[string]struct{ command, args, values, wantArgs string }{
		"no arguments": {values: "metrics: {secure: false}", wantArgs: "--metrics-secure=false"},
		"subcommand and port": {
			args: "run --metrics-bind-address=:8443", values: "metrics: {port: 1}",
			wantArgs: "run --metrics-bind-address=:1",
		},
		"subcommand and namespace": {
			args:     "run --watch-namespaces=backup-system",
			wantArgs: "run --watch-namespaces=no",
		},
		"positional arguments": {
			args: "--leader-elect a", values: "manager: {args: [--dry-run=1, b]}",
			wantArgs: "--leader-elect a --dry-run=1 b",
		},
		"script and added flag": {
			command: "sh -c script --", args: "--leader-elect", values: "manager: {args: [--zap-devel]}",
			wantArgs: "--leader-elect --zap-devel",
		},
		"script and replaced flag": {
			command: "sh -c script --", args: "--leader-elect --metrics-bind-address=:8443",
			values:   "watchNamespaces: [a]", // This also turns the metrics off.
			wantArgs: "--leader-elect --metrics-bind-address=0 --watch-namespaces=a",
		},
		"leading double dash": {
			args: "-- --leader-elect", values: "watchNamespaces: [a]",
			wantArgs: "-- --leader-elect --metrics-bind-address=0 --watch-namespaces=a",
		},
		"wrapper and added flags": {
			command: "/wait-for --kubeconfig=/k -- /manager", args: "--leader-elect",
			values:   "watchNamespaces: [a]",
			wantArgs: "--leader-elect --metrics-bind-address=0 --watch-namespaces=a",
		},
		"wrapper with its own metrics": {
			command: "/agent --metrics-port=9 -- /manager", args: "--metrics-bind-address=:8443",
			values:   "metrics: {enabled: true, port: 1}",
			wantArgs: "--metrics-bind-address=:1",
		},
		"flag before a subcommand": {
			args:     "--zap-devel run --metrics-bind-address=:8443 --watch-namespaces=backup-system",
			values:   "metrics: {port: 1}",
			wantArgs: "--zap-devel run --watch-namespaces=no --metrics-bind-address=:1",
		},
	}
	for name, tc := range tests {
		chart := newChart(t, operatorRunning(t, invocation{command: tc.command, args: tc.args}))

		container := chart.render(t, tc.values).manager()

		expect.Equal(t, name+": command", strings.Join(texts(container, "command"), " "), tc.command)
		expect.Equal(t, name+": args", strings.Join(texts(container, "args"), " "), tc.wantArgs)
	}
}
