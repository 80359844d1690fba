// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"cmp"
	"context"
	"fmt"
	"regexp"

	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

var (
	// schemeError matches the error for a type that the scheme lacks. Normally the operator first logs
	// testcontract.TypeNotInScheme, which includes the type's import path. If the log level hides that
	// message, this error is the only clue.
	schemeError = regexp.MustCompile(`no kind is registered for the type (\w+\.\w+)`)

	// unknownField matches the API server's warning that it has dropped a field, and the
	// corresponding error of a server-side apply. In each alternative, the group is the last
	// element of the field's path.
	unknownField = regexp.MustCompile(`unknown field \\*"(?:spec|status)[^" ]*\.(\w+)\\*"|\.(\w+): field not declared in schema`)
)

// Incomplete returns a context that is canceled as soon as the process logs that its scheme lacks a
// type. The caller should then rebuild the operator with that type and restart it.
func (p *Process) Incomplete() context.Context { return p.incomplete }

// LacksType reports whether the process has logged that its scheme lacks a type.
func (p *Process) LacksType() bool { return p.incomplete.Err() != nil }

// TakeTypes returns the missing types that were found since the last call.
func (p *Process) TakeTypes() []missing.Type {
	p.mu.Lock()
	defer p.mu.Unlock()

	found := p.types
	p.types = nil
	return found
}

// noteMistake looks for a type that the scheme lacks, and for a field that a CRD lacks.
func (p *Process) noteMistake(e *entry) {
	if e.contains(testcontract.TypeNotInScheme) && e.field(testcontract.PackageKey) != "" {
		p.addType(missing.Type{Path: e.field(testcontract.PackageKey), Name: e.field(testcontract.TypeKey)})
		return
	}

	if match := schemeError.FindStringSubmatch(e.text); match != nil && p.incomplete.Err() == nil {
		// Without the preceding message, the type's package is unknown, so a rebuild cannot add it.
		layout := p.log.options.Layout
		p.log.options.Fail(fmt.Errorf("the type %s is not in the operator's scheme: call its package's AddToScheme in %s.\n%s",
			match[1], layout.MainFile(), layout.SchemeFieldAdvice()))
		return
	}

	if match := unknownField.FindStringSubmatch(e.text); match != nil {
		p.checkField(cmp.Or(match[1], match[2]))
	}
}

func (p *Process) addType(t missing.Type) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.types = append(p.types, t)
	p.markIncomplete()
}

// checkField is called when the API server reports that the operator wrote an unknown field. If the
// field is in the project's Go types but not in its CRDs, the CRDs are out of date, and checkField
// fails the run.
func (p *Process) checkField(name string) {
	options := p.log.options
	if !p.checkedFields[name] && missing.Read(options.Dir).CRDsLack(name) {
		options.Fail(fmt.Errorf("the operator writes the field %s, which is not in its CRD: run %s", name, options.Layout.Generate()))
	}
	p.checkedFields[name] = true
}
