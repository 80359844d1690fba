// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tool

import "testing"

// Users paste quoted paths from the command's messages. A shell must read each as one unchanged word.
func TestAShellReadsAQuotedPathAsItIs(t *testing.T) {
	paths := []string{
		"~", "=ls", "#1", // special only at the start of a word
		"", "My Projects", "Tom's (old) R&D", "Übung", "a\nb",
	}
	for c := ' '; c <= '~'; c++ { // every printable ASCII character
		paths = append(paths, "a"+string(c)+"b")
	}

	for _, shell := range []string{"sh", "zsh"} {
		t.Run(shell, func(t *testing.T) {
			if err := Check(shell); err != nil {
				t.Skip(err) // the shell is not installed
			}
			for _, path := range paths {
				// printf brackets each word. The last one shows that no word was dropped.
				script := "printf '<%s>' " + Quote(path) + " end"

				got, err := Run(t.Context(), t.TempDir(), shell, "-c", script)

				if want := "<" + path + "><end>"; err != nil || got != want {
					t.Errorf("%s printed %q with error %v, want %q", script, got, err, want)
				}
			}
		})
	}
}
