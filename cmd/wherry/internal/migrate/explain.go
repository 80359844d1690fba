// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/inspect"
)

// This file turns compiler errors into advice. It covers the API changes in Kubernetes, and in
// controller-runtime since v0.20, that package inspect cannot find from syntax alone.

// A remedy is the advice for the compiler errors that match a regular expression.
type remedy struct{ pattern, advice string }

// lineRemedies are reported once for each line with a matching error.
var lineRemedies = []remedy{
	{`wrong type for method Default\)`, "change Default to accept a pointer to your API type, or register it with WithCustomDefaulter"},
	{`wrong type for method Validate\w+\)`,
		"change the Validate methods to accept pointers to your API type, or register them with WithCustomValidator"},
	{`WebhookBuilder.* without instantiation`, "use builder.WebhookBuilder[*T], where T is your API type"},
	{`cannot assign to .*\.Synced |\.SyncedLock undefined`,
		"create the informer with controllertest.NewFakeInformer(), and call its Synced method"},
	{`provid(es|ing) package k8s\.io/(api|client-go)/`, "Kubernetes has removed this package: use another version of its API"},

	// These are for code that was written for v0.21 or earlier.
	{`as \*int value in (struct literal|assignment)`, "use a pointer, as in priorityqueue.AddOpts{Priority: new(10)}"},
	{`\.Priority\b.*(variable of type|mismatched types.*) \*int\b`, "Priority is a pointer now: read it with ptr.Deref(opts.Priority, 0)"},
	{`undefined: \w+\.ResourceLock$`, "create the fake lock with NewResourceLock, and use ControllableResourceLockInterface as its type"},
	{`structured-merge-diff/v4/`, "import sigs.k8s.io/structured-merge-diff/v6 instead of v4. " +
		"If the code is generated, upgrade its generator, and generate it again"},

	// These are for code that was written for v0.20.
	{`as \S*WatchErrorHandlerWithContext value`, "give the handler a context.Context as its first parameter"},
	{`not enough arguments in call to \S*DefaultWatchErrorHandler$`, "pass a context as the first argument"},
	{`KubeAPIWarningLogger .*\(missing method HandleWarningHeader\)`,
		"use WarningHandlerWithContext instead of WarningHandler, or rest.SetDefaultWarningHandlerWithContext"},
	{`\.HandleWarningHeader undefined`, "call HandleWarningHeaderWithContext, with a context as the first argument"},
}

// typeRemedies are reported once for each type that no longer implements an interface.
var typeRemedies = []remedy{
	{`(SubResource|Status)\w+ \(missing method Apply\)`,
		"add this method to the type: Apply(context.Context, runtime.ApplyConfiguration, ...client.SubResourceApplyOption) error"},
	{`\.(Client|Writer|WithWatch) \(missing method Apply\)`,
		"add this method to the type: Apply(context.Context, runtime.ApplyConfiguration, ...client.ApplyOption) error"},
	{`missing method GetEventRecorder\)`, "add this method to the type: GetEventRecorder(name string) recorder.EventRecorder"},
	{`wrong type for method GetEventRecorder\)`, "change the type's method to GetEventRecorder(name string) recorder.EventRecorder"},
	{`missing method GetConverterRegistry\)`, "add this method to the type: GetConverterRegistry() conversion.Registry"},
	{`missing method HasSyncedChecker\)`, "add this method to the type: HasSyncedChecker() toolscache.DoneChecker"},
	{`missing method AddEventHandlerWithOptions\)`, "add this method to the type: AddEventHandlerWithOptions(" +
		"toolscache.ResourceEventHandler, toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error)"},
}

var (
	// errorLine matches the first line of a compiler error. The groups are file, line and message.
	errorLine = regexp.MustCompile(`(?m)^(\S.*?\.go):(\d+):\d+: (.*)`)

	// outdatedType matches the error for a type whose methods do not fit an interface. The groups
	// are the type's package, if the compiler names it, and the type's name without type arguments.
	outdatedType = regexp.MustCompile(`: \*?(?:(\w+|"[^"]+")\.)?(\w+)(?:\[.*\])? does not implement .*\((?:missing|wrong type for) method `)
)

// A compilerError is one error message from the Go compiler, with its position.
type compilerError struct{ file, line, message string }

// An item is an entry in the user's to-do list: the advice for a compiler error, and the
// "file:line" to which it applies.
type item struct {
	place, advice string

	// typeID is set if the fix is to edit a type's methods, and identifies that type. One outdated
	// type can cause errors in many places, and typeID lets explain list it only once.
	typeID string
}

// explain returns advice for the errors that it recognizes in the output of compile. Errors that
// are fixed by the same edit share one item.
func explain(diagnostics string, mod *modfile.File, code *inspect.Inspection) (found []string) {
	type edit struct{ target, advice string }
	listed := map[edit]bool{}

	for _, m := range errorLine.FindAllStringSubmatch(diagnostics, -1) {
		e := compilerError{file: path.Clean(filepath.ToSlash(m[1])), line: m[2], message: m[3]}
		todo := e.explain(mod, code)

		key := edit{target: cmp.Or(todo.typeID, todo.place), advice: todo.advice}
		if todo.advice != "" && !listed[key] {
			listed[key] = true
			found = append(found, todo.place+": "+todo.advice)
		}
	}
	return found
}

// explain returns the to-do item for e, whose advice is empty if the error is not recognized. It
// first checks whether the error is in a dependency, then tries lineRemedies, and finally looks for
// a type that no longer implements an interface.
func (e compilerError) explain(mod *modfile.File, code *inspect.Inspection) item {
	if r := e.dependency(mod); r != nil {
		return item{
			place:  fmt.Sprintf("go.mod:%d", r.Syntax.Start.Line),
			advice: fmt.Sprintf("%s does not compile with these versions: try `go get %s@latest`", r.Mod, r.Mod.Path),
		}
	}

	place := e.file + ":" + e.line
	if advice := e.lookUp(lineRemedies); advice != "" {
		return item{place: place, advice: advice}
	}

	m := outdatedType.FindStringSubmatch(e.message)
	if m == nil { // the type may have no name
		return item{place: place, advice: e.lookUp(typeRemedies)}
	}

	qualifier, name := m[1], m[2]
	declared, ok := code.FindType(mod.Module.Mod.Path, e.file, qualifier, name)
	switch {
	case !ok: // it is declared in a library or in a function
		return item{place: place, advice: e.lookUp(typeRemedies), typeID: cmp.Or(qualifier, place) + "." + name}
	case declared.IsGenerated:
		return item{place: declared.Place, advice: name + " is out of date: generate it again"}
	default:
		return item{place: place, advice: e.lookUp(typeRemedies), typeID: declared.Place + " " + name}
	}
}

// dependency returns the required module in which the error occurred, or nil. It skips the k8s.io
// modules, which the user cannot upgrade because their versions must be compatible with Wherry.
func (e compilerError) dependency(mod *modfile.File) *modfile.Require {
	for _, r := range mod.Require {
		// A path in the module cache contains "/MODULE@".
		escapedPath, err := module.EscapePath(r.Mod.Path)
		if err == nil && strings.Contains(e.file, "/"+escapedPath+"@") && !strings.HasPrefix(escapedPath, "k8s.io/") {
			return r
		}
	}
	return nil
}

// lookUp returns the advice of the first remedy that matches e, or "".
func (e compilerError) lookUp(remedies []remedy) string {
	for _, r := range remedies {
		if regexp.MustCompile(r.pattern).MatchString(e.message) {
			return r.advice
		}
	}
	return ""
}
