// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"io"
	"log/slog"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2/textlogger"

	"github.com/wherry-dev/wherry/client/log/zap"
)

const exampleDir = "../../../../examples/operator"

func jsonLogger(out io.Writer) logr.Logger { return zap.New(zap.WriteTo(out)) }

func consoleLogger(out io.Writer) logr.Logger { return zap.New(zap.WriteTo(out), zap.UseDevMode(true)) }

func slogLogger(out io.Writer) logr.Logger {
	return logr.FromSlogHandler(slog.NewTextHandler(out, nil))
}

func klogLogger(out io.Writer) logr.Logger {
	return textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(out)))
}

// loggers has the constructor of a real logger for each format.
var loggers = map[string]func(io.Writer) logr.Logger{"json": jsonLogger, "console": consoleLogger, "slog": slogLogger, "klog": klogLogger}

// newLog returns a Log for which a failure of the run is a failure of the test.
func newLog(t *testing.T, options Options) *Log {
	options.Out = io.Discard
	options.Fail = func(err error) { t.Errorf("the run failed: %v", err) }
	return New(options)
}
