// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"flag"
	"fmt"
	"math"
	"strconv"
	"strings"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// enumFlag is a flag with a fixed set of values.
type enumFlag struct {
	what  string // for errors
	kind  string // for Type
	words map[string]func()
	other func(string) bool // handles other values; may be nil
	value string
}

func (c *enumFlag) Set(s string) error {
	word := strings.ToLower(s)
	switch set, ok := c.words[word]; {
	case ok:
		set()
	case c.other == nil || !c.other(word):
		return fmt.Errorf("invalid %s %q", c.what, s)
	}
	c.value = s
	return nil
}

func (c *enumFlag) String() string { return c.value }

// Type is the placeholder for the value in the help of pflag and cobra.
func (c *enumFlag) Type() string { return c.kind }

// BindFlags registers the flags zap-devel, zap-encoder, zap-log-level, zap-stacktrace-level and
// zap-time-encoding with fs. They write to o when fs is parsed; the current values of o are the defaults. Pass
// o to UseFlagOptions after parsing.
func (o *Options) BindFlags(fs *flag.FlagSet) {
	fs.BoolVar(&o.Development, "zap-devel", o.Development,
		"Development mode: console encoder, level debug, stack traces for warnings and above, no sampling. "+
			"Production mode: json encoder, level info, stack traces for errors and above, sampling.")
	fs.Var(o.encoderFlag(), "zap-encoder", "Log format: 'json' or 'console'. Default: the mode's, or short lines in a terminal.")
	fs.Var(o.levelFlag("log level", func(l zap.AtomicLevel) { o.Level = l }), "zap-log-level",
		"Minimum level of log lines: 'debug', 'info', 'error', 'panic', or a verbosity above 0 for more debug lines.")
	fs.Var(o.levelFlag("stacktrace level", func(l zap.AtomicLevel) { o.StacktraceLevel = l }), "zap-stacktrace-level",
		"Minimum level of log lines with a stack trace: 'info', 'error' or 'panic'.")
	fs.Var(o.timeFlag(), "zap-time-encoding",
		"Time format: 'epoch', 'millis', 'nanos', 'iso8601', 'rfc3339' or 'rfc3339nano'. Default: 'rfc3339'.")
}

func (o *Options) encoderFlag() *enumFlag {
	use := func(n NewEncoderFunc) func() { return func() { o.NewEncoder = n } }
	return &enumFlag{what: "encoder value", kind: "encoder", words: map[string]func(){
		"json":    use(newJSONEncoder),
		"console": use(newConsoleEncoder),
	}}
}

func (o *Options) levelFlag(what string, set func(zap.AtomicLevel)) *enumFlag {
	use := func(l zapcore.Level) func() { return func() { set(zap.NewAtomicLevelAt(l)) } }
	return &enumFlag{what: what, kind: "level", words: map[string]func(){
		"debug": use(zapcore.DebugLevel),
		"info":  use(zapcore.InfoLevel),
		"error": use(zapcore.ErrorLevel),
		"panic": use(zapcore.PanicLevel),
	}, other: func(s string) bool {
		n, err := strconv.Atoi(s)
		if err != nil || n <= 0 {
			return false
		}
		set(zap.NewAtomicLevelAt(zapcore.Level(max(-n, math.MinInt8)))) // zap has no lower level
		return true
	}}
}

func (o *Options) timeFlag() *enumFlag {
	use := func(e zapcore.TimeEncoder) func() { return func() { o.TimeEncoder = e } }
	return &enumFlag{what: "time-encoding value", kind: "time-encoding", words: map[string]func(){
		"epoch":       use(zapcore.EpochTimeEncoder),
		"millis":      use(zapcore.EpochMillisTimeEncoder),
		"nano":        use(zapcore.EpochNanosTimeEncoder),
		"nanos":       use(zapcore.EpochNanosTimeEncoder),
		"iso8601":     use(zapcore.ISO8601TimeEncoder),
		"rfc3339":     use(zapcore.RFC3339TimeEncoder),
		"rfc3339nano": use(zapcore.RFC3339NanoTimeEncoder),
	}}
}
