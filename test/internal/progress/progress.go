// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package progress shows a command's progress on a single terminal line.
package progress

import (
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/term"
)

// Prefix marks a line as a progress line.
const Prefix = "... "

// prefixes lists every prefix that marks a progress line, including those that package
// envtest/program writes.
var prefixes = []string{Prefix, "building the API server program: ", "downloading the API server program: "}

// ANSI escape sequences.
const (
	// erase clears the current line, and moves the cursor to its start.
	erase = "\r\x1b[K"
	// Wrapping is turned off for a progress line, because erase clears only one row.
	wrapOff, wrapOn = "\x1b[?7l", "\x1b[?7h"
)

// A Writer forwards text to a file. If the file is a terminal, each progress line is overwritten by
// whatever is written next. A Writer is safe for concurrent use.
type Writer struct {
	out      io.Writer
	terminal bool

	mu            sync.Mutex
	showsProgress bool // the terminal's current line is a progress line
}

// New returns a Writer for a file such as os.Stdout.
func New(f *os.File) *Writer {
	kind := os.Getenv("TERM")
	return &Writer{out: f, terminal: term.IsTerminal(int(f.Fd())) && kind != "" && kind != "dumb"}
}

// Terminal reports whether the output is a terminal, where frequent progress lines do no harm
// because they overwrite each other.
func (w *Writer) Terminal() bool { return w.terminal }

// Write implements io.Writer. A progress line is recognized only if it is the only line in p.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	text, mustErase := string(p), w.showsProgress
	line, rest, _ := strings.Cut(text, "\n")
	w.showsProgress = w.terminal && rest == "" && slices.ContainsFunc(prefixes, func(prefix string) bool {
		return strings.HasPrefix(line, prefix)
	})

	if w.showsProgress {
		text = wrapOff + line + wrapOn // no newline, so that the next write can erase the line
	}
	if mustErase {
		text = erase + text
	}

	if _, err := io.WriteString(w.out, text); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Clear erases the progress line, if one is shown. Call it before the command exits.
func (w *Writer) Clear() { _, _ = w.Write(nil) }
