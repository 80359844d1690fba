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
	// schemeAdvice matches what apiutil.GVKForObject logs, in the formats of zap, slog and klog.
	schemeAdvice = regexp.MustCompile(`A type is not in the scheme.*\btype"?[:=] ?"?(\w+).*\bpackage"?[:=] ?"?([\w./~+-]+)`)
	// schemeError matches the error that follows. It is all there is if the level of the log hides the advice.
	schemeError = regexp.MustCompile(`no kind is registered for the type (\w+\.\w+)`)
	// unknownField matches the warning about a field that the API server drops, and the error of an apply. It gives the last name.
	unknownField = regexp.MustCompile(`unknown field \\*"(?:spec|status)[^" ]*\.(\w+)\\*"|\.(\w+): field not declared in schema`)
)

// goType names a type that the operator's scheme lacks.
type goType struct{ path, name string }

// operatorLog looks for mistakes of the project in the output of one process.
type operatorLog struct {
	dir            string
	fail           func(error)
	incomplete     context.Context // ends with the first type that the scheme lacks
	markIncomplete context.CancelFunc
	fields         map[string]bool // unknown ones that were looked up

	mu    sync.Mutex
	types []goType // not yet taken
}

func newOperatorLog(dir string, fail func(error)) *operatorLog {
	l := &operatorLog{dir: dir, fail: fail, fields: map[string]bool{}}
	l.incomplete, l.markIncomplete = context.WithCancel(context.Background())
	return l
}

func (l *operatorLog) read(line []byte) {
	if found := schemeAdvice.FindSubmatch(line); found != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.types = append(l.types, goType{path: string(found[2]), name: string(found[1])})
		l.markIncomplete()
	} else if found := schemeError.FindSubmatch(line); found != nil && l.incomplete.Err() == nil {
		l.fail(fmt.Errorf("the operator's scheme lacks the type %s: call AddToScheme of its package in cmd/main.go", found[1]))
	} else if found := unknownField.FindSubmatch(line); found != nil {
		l.checkField(string(found[1]) + string(found[2]))
	}
}

func (l *operatorLog) checkField(name string) {
	if !l.fields[name] && missing.Read(l.dir).CRDsLack(name) {
		l.fail(fmt.Errorf("the operator writes the field %s, which its CRD lacks: run make generate", name))
	}
	l.fields[name] = true
}

// takeTypes returns the types that were found since the last call.
func (l *operatorLog) takeTypes() (types []goType) {
	l.mu.Lock()
	defer l.mu.Unlock()
	types, l.types = l.types, nil
	return types
}
