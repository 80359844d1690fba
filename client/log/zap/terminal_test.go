// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"bytes"
	"errors"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap/zapcore"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
)

func TestTerminalLines(t *testing.T) {
	reconcile := []any{"controller", "pod", "controllerGroup", "", "controllerKind", "Pod", "Pod", klog.KRef("ns", "a"),
		"namespace", "ns", "name", "a", "reconcileID", "1-2"}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p"}}
	for name, c := range map[string]struct {
		ahead, values []any
		want          string
	}{
		"no values":                  {want: "INFO done"},
		"some":                       {values: []any{"n", 3, "b", "two words", "a", "word", "on", true}, want: `INFO done a=word b="two words" n=3 on=true`},
		"of a reconcile":             {ahead: reconcile, values: []any{"replicas", 2}, want: "INFO done Pod=ns/a controller=pod replicas=2"},
		"the name of something else": {ahead: reconcile, values: []any{"name", "b"}, want: "INFO done Pod=ns/a controller=pod name=b namespace=ns"},
		"not of a controller":        {ahead: []any{"namespace", "ns", "name", "a"}, want: "INFO done name=a namespace=ns"},
		"an object":                  {ahead: []any{"one", pod}, values: []any{"two", pod}, want: "INFO done one=p two=p"},
		"an error":                   {values: []any{"error", errors.New("no answer")}, want: `INFO done error="no answer"`},
		"empty text":                 {values: []any{"a", ""}, want: `INFO done a=""`},
		"a key like a value":         {values: []any{"user=admin ok", true}, want: `INFO done "user=admin ok"=true`},
		"a duration":                 {values: []any{"a", time.Minute}, want: "INFO done a=1m0s"},
		"a list":                     {values: []any{"a", []int{1, 2}}, want: "INFO done a=[1,2]"},
		"an ID of something else":    {values: []any{"reconcileID", "1"}, want: "INFO done reconcileID=1"},
		"of no kind": {
			ahead: []any{"controller", "c", "object", "a", "name", "a"}, want: "INFO done controller=c object=a",
		},
		"no JSON": {values: []any{"a", math.Inf(1)}, want: `INFO done a="+Inf"`},
		"more than a key": {
			values: []any{"a", map[string]string{"name": "n", "x": "y"}, "b", map[string]string{"name": "n", "namespace": "s", "x": "y"}},
			want:   `INFO done a={"name":"n","x":"y"} b={"name":"n","namespace":"s","x":"y"}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			o := Options{NewEncoder: newTerminalEncoder(false), DestWriter: &out,
				EncoderConfigOptions: []EncoderConfigOption{func(c *zapcore.EncoderConfig) { c.TimeKey = "" }}}
			New(UseFlagOptions(&o)).WithValues(c.ahead...).Info("done", c.values...)
			if got := strings.TrimSuffix(out.String(), "\n"); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestTerminalColorsAndStack(t *testing.T) {
	var out bytes.Buffer
	o := Options{NewEncoder: newTerminalEncoder(true), DestWriter: &out}
	New(UseFlagOptions(&o)).Error(errors.New("boom"), "bad")
	first, rest, _ := strings.Cut(out.String(), "\n")
	if !strings.Contains(first, "\x1b[31mERROR\x1b[0m bad") || !strings.HasSuffix(first, "\x1b[2merror=boom\x1b[0m") {
		t.Errorf("the line is %q", first)
	}
	if !strings.Contains(rest, "testing.tRunner") {
		t.Errorf("the stack trace is %q", rest)
	}
}

// openTerminal returns the controlling side of a new pseudo-terminal.
func openTerminal(t *testing.T) *os.File {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only on Linux is /dev/ptmx a terminal by itself")
	}

	device, err := os.OpenFile("/dev/ptmx", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = device.Close() })
	return device
}

func TestOnlyTerminalsAreTerminals(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if isTerminal(file) || isTerminal(&bytes.Buffer{}) {
		t.Error("a file or a buffer counts as a terminal")
	}
	device := openTerminal(t)
	if !isTerminal(device) {
		t.Error("a pseudo-terminal does not count as a terminal")
	}
	for name, c := range map[string]struct {
		o    Options
		want bool
	}{
		"nothing chosen": {Options{DestWriter: device}, true},
		"development":    {Options{DestWriter: device, Development: true}, true},
		"encoder chosen": {Options{DestWriter: device, NewEncoder: newJSONEncoder}, false},
		"a file":         {Options{DestWriter: file}, false},
	} {
		if _, got := c.o.withDefaults().Encoder.(terminalEncoder); got != c.want {
			t.Errorf("%s: short lines are %v, want %v", name, got, c.want)
		}
	}
}

func TestControlCharacters(t *testing.T) {
	const evil = "\x1b[2J\a\u009b\u202e\x7f"
	for name, encoder := range map[string]NewEncoderFunc{"terminal": newTerminalEncoder(false), "console": newConsoleEncoder} {
		var out bytes.Buffer
		New(UseFlagOptions(&Options{NewEncoder: encoder, DestWriter: &out})).WithName(evil).WithValues("Pod", klog.KRef("ns", evil)).
			Error(errors.New(evil), "two\nlines"+evil, evil, []string{evil})
		if got := out.String(); strings.ContainsAny(got, "\x1b\a\u009b\u202e\x7f") || strings.Count(got, "[2J") != 6 || !strings.Contains(got, `two\nlines`) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestTextsCannotStartALine(t *testing.T) {
	for _, end := range []string{"\n", "\r", "\r\n", "\v", "\f", "\u0085", "\u2028", "\u2029"} {
		forged := "a" + end + "ERROR forged"
		for name, encoder := range map[string]NewEncoderFunc{"terminal": newTerminalEncoder(true), "console": newConsoleEncoder} {
			var out bytes.Buffer
			New(UseFlagOptions(&Options{NewEncoder: encoder, DestWriter: &out})).WithName(forged).WithValues(forged+"1", klog.KRef("ns", forged)).
				Info(forged, forged+"2", errors.New(forged), "map", map[string]string{forged: forged})
			if line := strings.TrimSuffix(out.String(), "\n"); strings.ContainsAny(line, end) || strings.Count(line, "forged") != 8 {
				t.Errorf("%s, with %q: %q", name, end, line)
			}
		}
	}
}

func TestDefaultsInATerminal(t *testing.T) {
	device := openTerminal(t)
	for o, want := range map[*Options]zapcore.Level{
		{}: zapcore.DPanicLevel, {Development: true}: zapcore.WarnLevel,
		{NewEncoder: newJSONEncoder}: zapcore.ErrorLevel, {Encoder: newJSONEncoder()}: zapcore.ErrorLevel,
	} {
		o.DestWriter = device
		if got := zapcore.LevelOf(o.withDefaults().StacktraceLevel); got != want {
			t.Errorf("%+v: stack traces begin at %v, want %v", o, got, want)
		}
	}
	for env, colors := range map[[2]string]bool{{"", "xterm"}: runtime.GOOS != "windows", {"1", "xterm"}: false, {"", "dumb"}: false} {
		t.Setenv("NO_COLOR", env[0])
		t.Setenv("TERM", env[1])
		want := "01:02:03 INFO done\n"
		if colors {
			want = "01:02:03 \x1b[34mINFO\x1b[0m done\n"
		}
		entry := zapcore.Entry{Time: time.Date(2000, 1, 1, 1, 2, 3, 0, time.UTC), Message: "done"}
		got, err := Options{DestWriter: device}.withDefaults().Encoder.EncodeEntry(entry, nil)
		if err != nil || got.String() != want {
			t.Errorf("with NO_COLOR and TERM %q: got %q and %v, want %q", env, got, err, want)
		}
	}
}
