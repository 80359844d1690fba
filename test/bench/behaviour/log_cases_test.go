// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"flag"
	"io"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/log/zap"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// logCases cover the flags and the output of the zap logger.
func logCases() []testCase {
	return inArea("log", []testCase{
		{name: "the values of flags", run: zapFlagValues},
		{name: "times in nanoseconds", run: nanosecondTimestamps},
		{name: "the types that pflag prints for the flags", run: zapFlagTypes},
		{name: "a line break in a message", run: lineBreaksInConsoleLog,
			why: "console logs quote control characters"},
	})
}

// zapFlagValues checks which values are accepted, and the exact errors for the others.
func zapFlagValues(t *testing.T, o *outcome) {
	for _, test := range []struct{ arg, want string }{
		{arg: "--zap-time-encoding=nanos", want: "ok"},
		{arg: "--zap-log-level=1000", want: "ok"},
		{arg: "--zap-time-encoding=x", want: `invalid value "x" for flag -zap-time-encoding: invalid time-encoding value "x"`},
		{arg: "--zap-encoder=x", want: `invalid value "x" for flag -zap-encoder: invalid encoder value "x"`},
		{arg: "--zap-stacktrace-level=x", want: `invalid value "x" for flag -zap-stacktrace-level: invalid stacktrace level "x"`},
		{arg: "--zap-log-level=0", want: `invalid value "0" for flag -zap-log-level: invalid log level "0"`},
	} {
		flags := flag.NewFlagSet("", flag.ContinueOnError)
		flags.SetOutput(io.Discard)
		new(zap.Options).BindFlags(flags)

		got := "ok"
		if err := flags.Parse([]string{test.arg}); err != nil {
			got = err.Error()
		}
		o.expect(t, test.arg, got, test.want)
	}
}

// nanosecondTimestamps checks that the encoding "nanos" writes the time as an integer of 19 digits.
func nanosecondTimestamps(t *testing.T, o *outcome) {
	var flags flag.FlagSet
	var out bytes.Buffer
	options := zap.Options{DestWriter: &out}
	options.BindFlags(&flags)
	o.expect(t, "flag", flags.Set("zap-time-encoding", "nanos"), "ok")

	zap.New(zap.UseFlagOptions(&options)).Info("hello")

	digitsZeroed := regexp.MustCompile(`\d`).ReplaceAllString(strings.TrimSpace(out.String()), "0")
	o.expect(t, "line", digitsZeroed, `{"level":"info","ts":0000000000000000000,"msg":"hello"}`)
}

// zapFlagTypes checks the optional method Type of each flag, which pflag uses for its help text.
func zapFlagTypes(t *testing.T, o *outcome) {
	want := map[string]string{
		"zap-devel":            "none",
		"zap-encoder":          "encoder",
		"zap-log-level":        "level",
		"zap-stacktrace-level": "level",
		"zap-time-encoding":    "time-encoding",
	}
	var flags flag.FlagSet
	new(zap.Options).BindFlags(&flags)

	flags.VisitAll(func(f *flag.Flag) {
		got := "none"
		if typed, ok := f.Value.(interface{ Type() string }); ok {
			got = typed.Type()
		}
		o.expect(t, f.Name, got, want[f.Name])
	})
}

// lineBreaksInConsoleLog checks whether line breaks in the name and the message split an entry.
func lineBreaksInConsoleLog(t *testing.T, o *outcome) {
	var out bytes.Buffer
	logger := zap.New(zap.WriteTo(&out), zap.UseDevMode(true))

	logger.WithName("a\nb").Info("c\nd")
	o.expect(t, "lines", strings.Count(out.String(), "\n"), perLibrary{upstream: 3, wherry: 1})
}
