// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"io"
	"os"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"golang.org/x/time/rate"
)

// In production mode, of lines with the same text and level, the first sampleFirst per sampleTick are logged,
// and then every sampleThereafter-th.
const (
	sampleTick       = time.Second
	sampleFirst      = 100
	sampleThereafter = 100
)

// EncoderConfigOption changes the configuration of an encoder.
type EncoderConfigOption func(*zapcore.EncoderConfig)

// NewEncoderFunc creates an encoder.
type NewEncoderFunc func(...EncoderConfigOption) zapcore.Encoder

// Opts changes Options. Later ones override earlier ones.
type Opts func(*Options)

// Options configure a logger. The zero value is production mode. Each zero field has the default of the mode. If
// DestWriter is a terminal and no encoder is set, lines are short and coloured in both modes.
type Options struct {
	// Development selects development mode: console encoder, debug level and stack traces for warnings and
	// above. It also turns off sampling, makes DPanic panic, and logs Kubernetes objects in full.
	Development bool

	// Encoder encodes the lines. If it is set, NewEncoder, EncoderConfigOptions and TimeEncoder are ignored.
	Encoder zapcore.Encoder

	// EncoderConfigOptions are passed to NewEncoder.
	EncoderConfigOptions []EncoderConfigOption

	// NewEncoder creates the encoder if Encoder is nil. Nil means the mode's default, or short
	// lines in a terminal.
	NewEncoder NewEncoderFunc

	// DestWriter receives the lines. Each line is one call of Write; calls do not overlap. Nil means standard
	// error.
	DestWriter io.Writer

	// Level is the minimum level of lines that are logged. logr's V(n) is zap's level -n.
	Level zapcore.LevelEnabler

	// StacktraceLevel is the minimum level of lines that are logged with a stack trace. By default, errors have none
	// in a terminal in production mode.
	StacktraceLevel zapcore.LevelEnabler

	// ZapOpts are passed to zap. They override the fields above.
	ZapOpts []zap.Option

	// TimeEncoder formats the time. Nil means RFC 3339 with seconds, or the time of day in a terminal.
	TimeEncoder zapcore.TimeEncoder
}

// withDefaults returns a copy of o with all defaults set.
func (o Options) withDefaults() Options {
	newEncoder, level, stack, clock := newJSONEncoder, zapcore.InfoLevel, zapcore.ErrorLevel, zapcore.RFC3339TimeEncoder
	if o.Development {
		newEncoder, level, stack = newConsoleEncoder, zapcore.DebugLevel, zapcore.WarnLevel
	}
	if o.DestWriter == nil {
		o.DestWriter = os.Stderr
	}
	if o.Encoder == nil && o.NewEncoder == nil && isTerminal(o.DestWriter) {
		newEncoder, clock = newTerminalEncoder(hasColors()), zapcore.TimeEncoderOfLayout(time.TimeOnly)
		if !o.Development {
			stack = zapcore.DPanicLevel
		}
	}
	if o.NewEncoder == nil {
		o.NewEncoder = newEncoder
	}
	if o.Level == nil {
		o.Level = zap.NewAtomicLevelAt(level)
	}
	if o.StacktraceLevel == nil {
		o.StacktraceLevel = zap.NewAtomicLevelAt(stack)
	}
	if o.TimeEncoder == nil {
		o.TimeEncoder = clock
	}
	if o.Encoder == nil {
		// EncoderConfigOptions come last, so that they can override the time encoder.
		withTime := func(c *zapcore.EncoderConfig) { c.EncodeTime = o.TimeEncoder }
		o.Encoder = o.NewEncoder(append([]EncoderConfigOption{withTime}, o.EncoderConfigOptions...)...)
	}
	o.ZapOpts = append(o.modeOptions(), o.ZapOpts...)
	return o
}

// modeOptions returns the zap options for the mode, the levels and the writer.
func (o Options) modeOptions() []zap.Option {
	opts := []zap.Option{
		zap.AddStacktrace(o.StacktraceLevel),
		zap.ErrorOutput(zapcore.Lock(zapcore.AddSync(o.DestWriter))),
	}
	switch {
	case o.Development:
		opts = append(opts, zap.Development())
	case !o.Level.Enabled(zapcore.Level(-2)):
		// zap's sampler does not support levels below debug, so there is no sampling if V(2) is enabled.
		opts = append(opts, zap.WrapCore(func(c zapcore.Core) zapcore.Core {
			return zapcore.NewSamplerWithOptions(c, sampleTick, sampleFirst, sampleThereafter, reportDroppedErrors(c))
		}))
	}
	return opts
}

// reportDroppedErrors makes a sampler say that it drops errors, at most once a minute. It compares
// only messages, and all failed reconciles have the same one.
func reportDroppedErrors(out zapcore.Core) zapcore.SamplerOption {
	sometimes := rate.Sometimes{Interval: time.Minute}
	return zapcore.SamplerHook(func(entry zapcore.Entry, decision zapcore.SamplingDecision) {
		if entry.Level >= zapcore.ErrorLevel && decision&zapcore.LogDropped != 0 {
			entry.Message = "Too many errors in one second, so some are dropped from the log; log level 2 shows all"
			sometimes.Do(func() { _ = out.Write(entry, nil) })
		}
	})
}

// UseDevMode sets Options.Development.
func UseDevMode(enabled bool) Opts {
	return func(o *Options) { o.Development = enabled }
}

// WriteTo sets Options.DestWriter.
func WriteTo(out io.Writer) Opts {
	return func(o *Options) { o.DestWriter = out }
}

// Encoder sets Options.Encoder.
func Encoder(encoder zapcore.Encoder) func(o *Options) {
	return func(o *Options) { o.Encoder = encoder }
}

// JSONEncoder sets Options.Encoder to a JSON encoder.
func JSONEncoder(opts ...EncoderConfigOption) func(o *Options) {
	return func(o *Options) { o.Encoder = newJSONEncoder(opts...) }
}

// ConsoleEncoder sets Options.Encoder to a console encoder: tab-separated text, followed by the values as JSON.
func ConsoleEncoder(opts ...EncoderConfigOption) func(o *Options) {
	return func(o *Options) { o.Encoder = newConsoleEncoder(opts...) }
}

// Level sets Options.Level.
func Level(level zapcore.LevelEnabler) func(o *Options) {
	return func(o *Options) { o.Level = level }
}

// StacktraceLevel sets Options.StacktraceLevel.
func StacktraceLevel(stacktraceLevel zapcore.LevelEnabler) func(o *Options) {
	return func(o *Options) { o.StacktraceLevel = stacktraceLevel }
}

// RawZapOpts adds to Options.ZapOpts.
func RawZapOpts(zapOpts ...zap.Option) func(o *Options) {
	return func(o *Options) { o.ZapOpts = append(o.ZapOpts, zapOpts...) }
}

// UseFlagOptions copies all options from in, which BindFlags has usually bound to flags. It replaces earlier
// options, so it must come first.
func UseFlagOptions(in *Options) Opts {
	return func(o *Options) { *o = *in }
}
