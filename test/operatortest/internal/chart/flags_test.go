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
)

// operatorWith returns the operator's manifests with another command and other args. Spaces
// separate the words, and a vertical bar ends the command.
func operatorWith(t *testing.T, line string) string {
	t.Helper()
	text := ""
	if command, args, found := strings.Cut(line, "|"); found {
		text, line = "command: "+show(strings.Fields(command))+"\n        ", args
	}
	if args := strings.Fields(line); len(args) > 0 {
		text += "args: " + show(args)
	}
	return manifests(t, "operator", `args: [--leader-elect, "--metrics-bind-address=:8443"]`, text,
		"{name: health,", "{name: webhook-server, containerPort: 9443}, {name: health,")
}

// options is what an operator makes of its command line.
type options struct {
	watched, metrics, health, webhookPort string
	secure                                bool
}

// words returns the command and the args of the rendered operator.
func (r release) words() []string {
	return commandLine(find(r[deployment].Object, containers)[1])
}

// options parses the rendered operator's command line with package flag.
func (r release) options(t *testing.T) (o options) {
	t.Helper()
	flags := flag.NewFlagSet("manager", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.watched, "watch-namespaces", "", "")
	flags.StringVar(&o.metrics, "metrics-bind-address", "0", "")
	flags.StringVar(&o.health, "health-probe-bind-address", ":8081", "")
	flags.StringVar(&o.webhookPort, "webhook-port", "9443", "")
	flags.BoolVar(&o.secure, "metrics-secure", true, "")
	flags.Bool("leader-elect", false, "")
	flags.Bool("dry-run", false, "")
	flags.String("region", "", "")

	words := r.words()
	must(t, flags.Parse(words[slices.Index(words, "/manager")+1:]))
	if flags.NArg() > 0 {
		t.Errorf("the operator ignores %q in %q", flags.Args(), words)
	}
	return o
}

const monitor = "ServiceMonitor no/backup-controller-manager-metrics-monitor"

// wantMonitorFor checks that the ServiceMonitor fits the flags, or is rejected if the metrics are
// off.
func (p project) wantMonitorFor(t *testing.T, o options, values string) {
	t.Helper()
	if o.metrics == "0" {
		_, err := p.try(t, values, "--set=prometheus.enabled=true")
		wantError(t, err, "needs the metrics")
		return
	}

	scheme := map[bool]string{true: "https", false: "null"}[o.secure]
	p.render(t, values, "--set=prometheus.enabled=true").want(t, monitor, "spec.endpoints", "scheme: "+scheme)
}

// flagForms are arguments that package flag accepts. They follow --metrics-bind-address=:8443.
var flagForms = []string{
	"",
	"-metrics-secure=0", "--metrics-secure=f", "--metrics-secure=F", "-metrics-secure=FALSE", "--metrics-secure=False",
	"--metrics-secure=false --metrics-secure", "--metrics-secure=false -metrics-secure=T", "--metrics-secure=1 -metrics-secure=false",
	"--metrics-bind-address 0", "-metrics-bind-address=0", "--metrics-bind-address=0 -metrics-bind-address :8443",
	"--health-probe-bind-address :8081 -webhook-port 9443", "--webhook-port -1 --metrics-secure=false",
	"--region eu --dry-run --metrics-secure=false", "--region - --metrics-secure=false",
}

func TestFlagsInTheManifests(t *testing.T) {
	t.Parallel()
	lines := []string{
		"/manager --metrics-bind-address :8443 -metrics-secure=false |",
		"/manager --metrics-bind-address=0 --metrics-secure=false | --metrics-bind-address=:8443 --metrics-secure",
		"/manager --metrics-bind-address | 0",
		"/wait-for --kubeconfig=/k -- /manager | --metrics-bind-address=0 --metrics-secure=false",
		"/agent --metrics-port=9 -- /manager | --metrics-bind-address=:8443",
		"/tini -- /manager | --metrics-bind-address :8443 --metrics-secure=0",
		"/tini | -g -- /manager --metrics-bind-address 0",
	}
	for _, form := range flagForms {
		lines = append(lines, "--metrics-bind-address=:8443 "+form)
	}

	for _, line := range lines {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, operatorWith(t, line))
			before := p.render(t, "").options(t)
			p.wantDefault(t, "metrics.secure", strconv.FormatBool(before.secure))
			p.wantDefault(t, "metrics.enabled", strconv.FormatBool(before.metrics != "0"))
			p.wantMonitorFor(t, before, "")

			r := p.render(t, `{watchNamespaces: [a], metrics: {secure: false}, webhook: {port: 2},
  manager: {healthProbe: {port: 1}, args: [-metrics-bind-address, ":3"]}}`)
			want := options{watched: "a", metrics: ":3", health: ":1", webhookPort: "2"}
			if got := r.options(t); got != want {
				t.Errorf("%q gives the operator %+v, want %+v", r.words(), got, want)
			}
		})
	}
}

func TestFlagsInTheValues(t *testing.T) {
	t.Parallel()
	p := newProject(t, manifests(t, "operator"))
	for _, form := range flagForms {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			values := "manager: {args: " + show(strings.Fields(form)) + "}"
			r := p.render(t, values)
			if got, want := r.words(), strings.Fields("--leader-elect --metrics-bind-address=:8443 "+form); !slices.Equal(got, want) {
				t.Errorf("got the arguments %q, want %q", got, want)
			}
			p.wantMonitorFor(t, r.options(t), values)
		})
	}
}

// A boolean flag does not take the next argument as its value.
func TestArgumentAfterABooleanFlag(t *testing.T) {
	t.Parallel()
	p := newProject(t, operatorWith(t, "--metrics-bind-address=:8443 --metrics-secure false"))
	p.wantDefault(t, "metrics.secure", "true")
	p.render(t, "prometheus: {enabled: true}").want(t, monitor, "spec.endpoints", "scheme: https")
}

func TestWatchFlagFollowsTheRelease(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--watch-namespaces a,backup-system":                        "a,no",
		"-watch-namespaces=backup-system":                           "no",
		"--watch-namespaces=a -watch-namespaces backup-system":      "no",
		"/manager -watch-namespaces backup-system | --leader-elect": "no",
		"/manager -watch-namespaces | backup-system":                "no",
	} {
		// The name becomes part of a path, and Helm splits --values at commas.
		t.Run(strings.ReplaceAll(line, ",", "+"), func(t *testing.T) {
			t.Parallel()
			p := newProject(t, operatorWith(t, line))
			if got := p.render(t, "").options(t).watched; got != want {
				t.Errorf("the operator watches %q, want %q", got, want)
			}

			_, err := p.try(t, "watchNamespaces: [b]")
			wantError(t, err, "already set --watch-namespaces")
		})
	}
}

// Only the binary knows where its flags end, so the chart appends its own and moves no argument.
func TestOtherArgumentsKeepTheirPlace(t *testing.T) {
	t.Parallel()
	const watch, watchFlags = "watchNamespaces: [a]", " --metrics-bind-address=0 --watch-namespaces=a"
	for _, c := range []struct{ line, values, want string }{
		{"", "metrics: {secure: false}", "| --metrics-secure=false"},
		{"run --metrics-bind-address=:8443", "metrics: {port: 1}", "| run --metrics-bind-address=:1"},
		{"run --watch-namespaces=backup-system", "", "| run --watch-namespaces=no"},
		{"--leader-elect a", "manager: {args: [--dry-run=1, b]}", "| --leader-elect a --dry-run=1 b"},
		{"sh -c script -- | --leader-elect", "manager: {args: [--zap-devel]}", "sh -c script -- | --leader-elect --zap-devel"},
		{"sh -c script -- | --leader-elect --metrics-bind-address=:8443", watch, "sh -c script -- | --leader-elect" + watchFlags},
		{"-- --leader-elect", watch, "| -- --leader-elect" + watchFlags},
		{"/wait-for --kubeconfig=/k -- /manager | --leader-elect", watch, "/wait-for --kubeconfig=/k -- /manager | --leader-elect" + watchFlags},
		{"/agent --metrics-port=9 -- /manager | --metrics-bind-address=:8443", "metrics: {enabled: true, port: 1}",
			"/agent --metrics-port=9 -- /manager | --metrics-bind-address=:1"},
		{"--zap-devel run --metrics-bind-address=:8443 --watch-namespaces=backup-system", "metrics: {port: 1}",
			"| --zap-devel run --watch-namespaces=no --metrics-bind-address=:1"},
	} {
		container := find(newProject(t, operatorWith(t, c.line)).render(t, c.values)[deployment].Object, containers)[1]
		words := slices.Concat(texts(container, "command"), []string{"|"}, texts(container, "args"))
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%q with %q: got %q, want %q", c.line, c.values, got, c.want)
		}
	}
}
