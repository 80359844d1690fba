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

func logCases() []testCase {
	return []testCase{
		{"log", "the values of flags", "", func(t *testing.T, o *outcome) {
			for _, arg := range []string{"--zap-time-encoding=nanos", "--zap-log-level=1000", "--zap-time-encoding=x", "--zap-encoder=x", "--zap-stacktrace-level=x", "--zap-log-level=0"} {
				flags := flag.NewFlagSet("", flag.ContinueOnError)
				flags.SetOutput(io.Discard)
				new(zap.Options).BindFlags(flags)
				if err := flags.Parse([]string{arg}); err != nil {
					o.note(arg, err.Error())
				} else {
					o.note(arg, nil)
				}
			}
		}},
		{"log", "times in nanoseconds", "", func(t *testing.T, o *outcome) {
			var flags flag.FlagSet
			var out bytes.Buffer
			options := zap.Options{DestWriter: &out}
			options.BindFlags(&flags)
			o.note("flag", flags.Set("zap-time-encoding", "nanos"))
			zap.New(zap.UseFlagOptions(&options)).Info("hello")
			o.note("line", regexp.MustCompile(`\d`).ReplaceAllString(strings.TrimSpace(out.String()), "0"))
		}},
		{"log", "the types that pflag prints for the flags", "", func(t *testing.T, o *outcome) {
			var flags flag.FlagSet
			new(zap.Options).BindFlags(&flags)
			flags.VisitAll(func(f *flag.Flag) {
				name := "none"
				if typed, ok := f.Value.(interface{ Type() string }); ok {
					name = typed.Type()
				}
				o.note(f.Name, name)
			})
		}},
		{"log", "a line break in a message", "console logs quote control characters", func(t *testing.T, o *outcome) {
			var out bytes.Buffer
			zap.New(zap.WriteTo(&out), zap.UseDevMode(true)).WithName("a\nb").Info("c\nd")
			o.note("lines", strings.Count(out.String(), "\n"))
		}},
	}
}
