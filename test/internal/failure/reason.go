// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failure

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// evidence holds what is known about a failed test, from which reason works out why it failed.
type evidence struct {
	root, dir, test string
	isUnfinished    bool
	own             string // the output of the test
	// whole is the output of the entire package. Panics and data races have to be looked up here,
	// because go test attributes them to whichever test printed last.
	whole string
}

var (
	// message matches the output of t.Error or t.Log, including its indented continuation lines.
	message = regexp.MustCompile(`(?m)^    ([\w.-]+\.go):(\d+): .*(?:\n        .*)*`)
	logCall = regexp.MustCompile(`\.Logf?\(`)
	// framing matches the lines that go test prints around the output of tests.
	framing = regexp.MustCompile(`(?m)^(=== | *--- |FAIL\t|FAIL$|PASS$|# ).*`)
	crash   = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
	frame   = regexp.MustCompile(`(?m)^\s+(\S.*\.go:\d+)(?: \+0x.*)?$`)
)

// reason summarizes in one line where and why the test failed. It combines any panic, timeout or
// data race that concerns the test with the test's own error messages. If there are none of these,
// it falls back on the raw output.
func (e evidence) reason() string {
	reasons := e.messages()

	_, race, hasRace := strings.Cut(e.whole, "WARNING: DATA RACE\n")
	if hasRace && (e.test == "" || strings.Contains(e.own, "race detected")) {
		access, previous, _ := strings.Cut(race, "\n\n")
		reasons = slices.Insert(reasons, 0, "data race between "+e.place(access)+" and "+e.place(previous))
	}

	if at := crash.FindStringIndex(e.whole); at != nil {
		headline, stacks := e.whole[at[0]:at[1]], e.whole[at[1]:]
		own := e.goroutine(stacks)
		if strings.Contains(headline, "test timed out") {
			stacks = cmp.Or(own, stacks) // the first stack is that of the timer
		}
		if e.isUnfinished || own != "" || len(reasons) == 0 {
			reasons = slices.Insert(reasons, 0, e.place(stacks)+": "+oneLine(headline))
		}
	}

	if len(reasons) > 0 {
		return strings.Join(reasons, " | ")
	}

	// Build errors, and failures in examples and TestMain, don't use any of the formats above.
	return e.declaration() + cmp.Or(oneLine(framing.ReplaceAllString(e.own, "")), "failed without a message")
}

// declaration returns the location of the test function as a prefix such as "a_test.go:7: ", or ""
// if there is no such function.
func (e evidence) declaration() string {
	dir := os.DirFS(filepath.Join(e.root, e.dir))
	files, _ := fs.Glob(dir, "*_test.go")
	for _, file := range files {
		source, _ := fs.ReadFile(dir, file)
		if before, _, found := strings.Cut(string(source), "\nfunc "+topLevel(e.test)+"("); found && e.test != "" {
			return fmt.Sprintf("%s:%d: ", file, strings.Count(before, "\n")+2)
		}
	}
	return ""
}

// messages returns the test's error messages. If there are more than three, it keeps the first and
// the last two.
func (e evidence) messages() []string {
	var errs []string
	for _, m := range message.FindAllStringSubmatch(e.own, -1) {
		if !e.isLog(m[1], m[2]) {
			errs = append(errs, oneLine(m[0]))
		}
	}

	if len(errs) > 3 {
		return slices.Delete(errs, 1, len(errs)-2)
	}
	return errs
}

// isLog reports whether the given source line calls t.Log. The output alone can't tell us, because
// it looks the same as that of t.Error.
func (e evidence) isLog(file, line string) bool {
	source, _ := os.ReadFile(filepath.Join(e.root, e.dir, file)) // in doubt, the message counts
	lines := strings.Split(string(source), "\n")
	n, _ := strconv.Atoi(line)
	return 0 < n && n <= len(lines) && logCall.MatchString(lines[n-1])
}

// goroutine picks the stack of the test, or of its newest subtest, from a dump of all goroutines.
// It returns "" if there is none.
func (e evidence) goroutine(stacks string) string {
	function := regexp.MustCompile(`\.` + regexp.QuoteMeta(topLevel(e.test)) + `[.(]`)
	for _, stack := range slices.Backward(strings.Split(stacks, "\n\n")) {
		if function.MatchString(stack) && strings.Contains(stack, "testing.tRunner(") && !strings.Contains(stack, ").Parallel(") {
			return stack
		}
	}
	return ""
}

// place returns the file and line of the innermost stack frame that is in the repository.
func (e evidence) place(stack string) string {
	for _, m := range frame.FindAllStringSubmatch(stack, -1) {
		if place, isOurs := strings.CutPrefix(m[1], filepath.ToSlash(e.root)+"/"); isOurs {
			return place
		}
	}
	return "code outside the repository"
}

// oneLine collapses text into a single line. It shortens long text in the middle, because a failed
// command prints its error last.
func oneLine(text string) string {
	const end = 250
	line := []rune(strings.Join(strings.Fields(text), " "))
	if len(line) <= 2*end {
		return string(line)
	}
	return string(line[:end]) + " […] " + string(line[len(line)-end:])
}
