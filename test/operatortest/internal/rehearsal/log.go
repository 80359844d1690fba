// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"fmt"
	"regexp"
	"sync"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

var (
	// schemeAdvice matches the message that apiutil.GVKForObject logs for an unregistered type, in
	// the formats of zap, slog and klog. The groups are the type's name and its import path.
	schemeAdvice = regexp.MustCompile(`A type is not in the scheme.*\btype"?[:=] ?"?(\w+).*\bpackage"?[:=] ?"?([\w./~+-]+)`)

	// schemeError matches the error that follows that message. It has no import path, but is the
	// only clue if the log level hides the message.
	schemeError = regexp.MustCompile(`no kind is registered for the type (\w+\.\w+)`)

	// unknownField matches the API server's warning that it has dropped a field, and the
	// corresponding error of a server-side apply. In each alternative, the group is the last
	// element of the field's path.
	unknownField = regexp.MustCompile(`unknown field \\*"(?:spec|status)[^" ]*\.(\w+)\\*"|\.(\w+): field not declared in schema`)
)

// goType names a type that the operator's scheme lacks.
type goType struct{ path, name string }

// An operatorLog scans the output of one operator process for two mistakes in the project: types
// that are missing from the scheme, and fields that are missing from a CRD. It also collects the
// errors of reconcilers.
type operatorLog struct {
	dir    string // the project's directory
	layout missing.Layout
	fail   func(error)

	// incomplete is canceled, by markIncomplete, as soon as the scheme turns out to lack a type.
	// That is the signal to rebuild and restart the operator.
	incomplete     context.Context
	markIncomplete context.CancelFunc

	checkedFields map[string]bool // the names that checkField has already looked up
	failures      failureLog

	mu    sync.Mutex
	types []goType // missing types that takeTypes has not returned yet
}

func newOperatorLog(dir string, fail func(error)) *operatorLog {
	l := &operatorLog{dir: dir, fail: fail, checkedFields: map[string]bool{}}
	l.incomplete, l.markIncomplete = context.WithCancel(context.Background())
	return l
}

// read scans one line of output.
func (l *operatorLog) read(line []byte) {
	l.failures.note(line)

	if match := schemeAdvice.FindSubmatch(line); match != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.types = append(l.types, goType{path: string(match[2]), name: string(match[1])})
		l.markIncomplete()
	} else if match := schemeError.FindSubmatch(line); match != nil && l.incomplete.Err() == nil {
		// No advice came first, so the type's package is unknown and a rebuild cannot add it.
		l.fail(fmt.Errorf("the type %s is not in the operator's scheme: call its package's AddToScheme in %s.\n%s",
			match[1], l.layout.MainFile(), schemeFieldAdvice(l.layout)))
	} else if match := unknownField.FindSubmatch(line); match != nil {
		l.checkField(string(match[1]) + string(match[2])) // one of the two groups is empty
	}
}

// checkField fails the run if a field that is unknown to the API server is in the project's API
// types but not in its CRDs, which means that the CRDs are out of date.
func (l *operatorLog) checkField(name string) {
	if !l.checkedFields[name] && missing.Read(l.dir).CRDsLack(name) {
		l.fail(fmt.Errorf("the operator writes the field %s, which is not in its CRD: run %s", name, l.layout.Generate()))
	}
	l.checkedFields[name] = true
}

// takeTypes returns the types that were found since the last call.
func (l *operatorLog) takeTypes() (types []goType) {
	l.mu.Lock()
	defer l.mu.Unlock()
	types, l.types = l.types, nil
	return types
}
