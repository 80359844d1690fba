// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"

	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/internal/warnings"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
)

// Main runs the tests of a package, and then prints one list of all that they have found missing. Call it in TestMain:
//
//	func TestMain(m *testing.M) { operatortest.Main(m) }
//
// Without it, each test prints what no earlier test has.
func Main(m *testing.M) {
	found.atEnd = true
	m.Run() // its result is the exit code when TestMain returns
	if !found.list.IsEmpty() {
		fmt.Printf("\n%s\n\n", found.list)
	}
}

// found is for all tests of the process.
var found findings

// findings are what tests have found missing.
type findings struct {
	atEnd bool // Main prints the list

	mu     sync.Mutex
	list   missing.List
	warned missing.List // lacking only on some clusters
}

// add returns the message of a test that has found something missing.
func (f *findings) add(list missing.List) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	fresh := list.Without(f.list)
	f.list = f.list.With(list)
	switch {
	case f.atEnd:
		return "something is missing: see the list after the last test"
	case fresh.IsEmpty():
		return "something is missing: see the list of an earlier test"
	}
	return "something is missing:\n" + fresh.String()
}

// addWarning returns the part of a warning that no test has reported yet.
func (f *findings) addWarning(list missing.List) missing.List {
	f.mu.Lock()
	defer f.mu.Unlock()
	fresh := list.Without(f.warned.With(f.list))
	f.warned = f.warned.With(fresh)
	return fresh
}

// report is what one call of Start tells its test.
type report struct {
	t testing.TB

	mu     sync.Mutex
	log    bytes.Buffer // of the operator and the server
	inTest missing.List // from the test's own scheme
	shown  error        // the failure that has ended the test
}

// output returns where the log goes. Without -v it is held back, so that it cannot bury the list.
func (r *report) output() io.Writer {
	if testing.Verbose() {
		return r.t.Output()
	}
	return r
}

func (r *report) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(p)
}

// lacksPackage notes that the test has used a type that is not in its scheme.
func (r *report) lacksPackage(importPath string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inTest = r.inTest.With(missing.InTest(r.t.Name(), importPath))
}

// fatal ends a test. finish does not repeat the error.
func (r *report) fatal(t testing.TB, err error) {
	t.Helper()
	r.mu.Lock()
	r.shown = err
	r.mu.Unlock()
	t.Fatal(deadline.Explain(err))
}

// finish reports the result of a rehearsal: what is missing, any other failure, and only for such a failure the log.
func (r *report) finish(err error) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	list := r.inTest
	if incomplete, ok := errors.AsType[*rehearsal.Incomplete](err); ok {
		list, err = list.With(incomplete.Missing), incomplete.Other
	}
	needsLog := err != nil || r.t.Failed()
	if !list.IsEmpty() {
		r.t.Error(found.add(list))
	}
	if err != nil && !errors.Is(r.shown, err) {
		r.t.Error(deadline.Explain(err))
	}
	if needsLog && r.log.Len() > 0 {
		r.t.Logf("the log of the operator and the API server:\n%s", &r.log)
		if failure := cmp.Or(r.shown, err); failure != nil { // the log has pushed it out of sight
			r.t.Logf("the failure again: %v", failure)
		}
	}
}

// warn reports what the operator lacks only on some clusters. It does not fail the test.
func (r *report) warn(list missing.List) {
	r.t.Helper()
	fresh := found.addWarning(list)
	if fresh.IsEmpty() {
		return
	}
	text := fmt.Sprintf("\n%s\n%s\n", rehearsal.OwnerHeading, fresh)
	r.t.Logf("%s", text)
	warnings.Add(r.t, text)
}
