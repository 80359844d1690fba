// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package progress shows the progress of a command in one line of a terminal.
package progress

import (
	"io"
	"os"
	"slices"
	"strings"
	"sync"
)

// Prefix begins a line that reports progress.
const Prefix = "... "

// prefixes also has those of package envtest/program.
var prefixes = []string{Prefix, "building the API server program: ", "downloading the API server program: "}

const (
	erase = "\r\x1b[K"
	// A line that wraps could not be erased.
	wrapOff, wrapOn = "\x1b[?7l", "\x1b[?7h"
)

// Writer passes text on. In a terminal, a line that reports progress is replaced by whatever is written next. It is safe for
// concurrent use.
type Writer struct {
	out      io.Writer
	terminal bool

	mu    sync.Mutex
	shown bool // the last line reports progress
}

// New returns a Writer for a file such as os.Stdout.
func New(f *os.File) *Writer {
	info, err := f.Stat()
	term := os.Getenv("TERM")
	return &Writer{out: f, terminal: err == nil && info.Mode()&os.ModeCharDevice != 0 && term != "" && term != "dumb"}
}

// Terminal reports whether lines are replaced, so that frequent ones do no harm.
func (w *Writer) Terminal() bool { return w.terminal }

// Write implements io.Writer. A line that reports progress must be written by a call of its own.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text, replaces := string(p), w.shown
	line, rest, _ := strings.Cut(text, "\n")
	w.shown = w.terminal && rest == "" && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(line, p) })
	if w.shown {
		text = wrapOff + line + wrapOn
	}
	if replaces {
		text = erase + text
	}
	if _, err := io.WriteString(w.out, text); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Clear erases the line that reports progress. Call it before the command ends.
func (w *Writer) Clear() { _, _ = w.Write(nil) }
