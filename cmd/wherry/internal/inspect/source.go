// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// withoutEffect lists the controller-runtime package variables whose reassignment Wherry ignores,
// each with what the user should do instead. See compat/README.md for all differences.
var withoutEffect = map[string]string{
	"log.Log":      "call log.SetLogger",
	"healthz.Ping": "pass your own checker to AddHealthzCheck",
	"client.Apply": "pass your own patch to Patch",
	"client.Merge": "pass your own patch to Patch",
}

// lockAdapter is the package that adapts a client-go resource lock.
const lockAdapter = origin.Root + "/manager/leaderelection/resourcelock"

const lockAdvice = "wrap a client-go lock with " + lockAdapter + ".New"

// A sourceFile is a Go file that is being checked for uses of controller-runtime that must change
// for Wherry. The checks use only syntax, without type information, and add their results to the
// embedded Inspection.
type sourceFile struct {
	*Inspection
	fset *token.FileSet

	// packages holds the file's imports of controller-runtime. It maps the name that the file uses
	// for each package to the last element of its import path.
	packages map[string]string

	// untypedWebhooks is set if the most recent webhook builder in the file was created in the
	// style of controller-runtime v0.22, without an object as the second argument.
	untypedWebhooks bool

	// isExcluded is set if a build constraint keeps the file out of an ordinary build.
	isExcluded bool
}

// checkGoFile inspects one Go file. It skips a file with syntax errors, which the compiler reports.
func (in *Inspection) checkGoFile(name string, text []byte) {
	f := &sourceFile{Inspection: in, fset: token.NewFileSet(), packages: map[string]string{}}
	file, err := parser.ParseFile(f.fset, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return
	}

	f.addTypes(path.Dir(name), file)
	f.isExcluded = isExcluded(path.Base(name), text)
	if f.isExcluded && !hasOnlyImports(file) {
		in.addBuildTags(path.Base(name), text)
	}

	for _, spec := range file.Imports {
		in.usesEnvtest = in.usesEnvtest || strings.Trim(spec.Path.Value, "\"`") == origin.ControllerRuntime+"/pkg/envtest"
		switch importPath := strings.Trim(spec.Path.Value, "\"`"); {
		case strings.HasPrefix(importPath+"/", origin.Root+"/"):
			in.ImportsWherry = f.place(spec)
			in.wrapsLock = in.wrapsLock || importPath == lockAdapter
		case !strings.HasPrefix(importPath+"/", origin.ControllerRuntime+"/"):
			in.Imports[importPath] = append(in.Imports[importPath], f.place(spec))
		case spec.Name != nil:
			f.packages[spec.Name.Name] = path.Base(importPath)
		default:
			// The root package, controller-runtime, is named controllerruntime.
			f.packages[strings.ReplaceAll(path.Base(importPath), "-", "")] = path.Base(importPath)
		}
	}

	in.reportFirstMatch(name, text, func(line string) bool {
		return strings.Contains(line, `Setenv("KUBEBUILDER_ASSETS"`)
	}, "KUBEBUILDER_ASSETS: "+stockServer)
	if len(f.packages) == 0 {
		return
	}

	// Visit nodes in postorder, so that the calls in a chain such as a().b().c() are seen in source
	// order. ast.Inspect passes nil when it leaves a node.
	var parents []ast.Node
	ast.Inspect(file, func(node ast.Node) bool {
		if node != nil {
			parents = append(parents, node)
			return true
		}

		node, parents = parents[len(parents)-1], parents[:len(parents)-1]
		switch node := node.(type) {
		case *ast.AssignStmt:
			f.checkAssignment(node)
		case *ast.CompositeLit:
			f.checkLiteral(node)
		case *ast.CallExpr:
			f.checkArguments(node)
			f.checkCall(node, parents)
		}
		return true
	})
}

// place returns the position of node as "file:line".
func (f *sourceFile) place(node ast.Node) string {
	position := f.fset.Position(node.Pos())
	return fmt.Sprintf("%s:%d", position.Filename, position.Line)
}

// addEdit records advice for code that will not compile with Wherry. Edits are shown only when the
// build fails, and a file that is excluded by a build constraint cannot make it fail. For those
// files, addEdit therefore records a finding, which is shown either way.
func (f *sourceFile) addEdit(node ast.Node, advice string) {
	if f.isExcluded {
		f.addFinding(node, advice)
		return
	}
	f.Edits = append(f.Edits, f.place(node)+": "+advice)
}

// addFinding records advice that is shown even if the project compiles.
func (f *sourceFile) addFinding(node ast.Node, advice string) {
	f.Findings = append(f.Findings, f.place(node)+": "+advice)
}

func (f *sourceFile) checkAssignment(a *ast.AssignStmt) {
	for _, left := range a.Lhs {
		variable := f.qualified(left)
		if remedy, ok := withoutEffect[variable]; ok {
			f.addFinding(left, "assigning to "+variable+" has no effect: "+remedy)
		} else if strings.HasPrefix(variable, "envtest.Default") {
			f.addFinding(left, "assigning to "+variable+" has no effect: set the field on envtest.Environment instead")
		} else if field, ok := left.(*ast.SelectorExpr); ok {
			f.checkField(field.Sel)
		}
	}
}

func (f *sourceFile) checkLiteral(lit *ast.CompositeLit) {
	for _, element := range lit.Elts {
		pair, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}

		f.checkField(pair.Key)
		if f.qualified(lit.Type) == "controllertest.FakeInformer" && types.ExprString(pair.Key) == "Synced" {
			f.addEdit(lit, "use controllertest.NewFakeInformer(), and pass controllertest.Synced if the informer should start out synced")
		}
	}
}

// checkField checks a struct field that is being set. Without type information, it goes by the
// field's name alone.
func (f *sourceFile) checkField(name ast.Expr) {
	switch types.ExprString(name) {
	case "LeaderElectionResourceLockInterface":
		f.addFinding(name, lockAdvice)
	case "DownloadBinaryAssets":
		f.addFinding(name,
			"DownloadBinaryAssets has no effect: tests start Wherry's API server. For another version of Kubernetes, set KUBEBUILDER_ASSETS")
	case "BinaryAssetsDirectory":
		f.addFinding(name, "BinaryAssetsDirectory: "+stockServer)
	}
}

// checkArguments reports calls to functions whose parameters changed in controller-runtime v0.21 or
// v0.22. It tells the old form from the new by the number of arguments.
func (f *sourceFile) checkArguments(c *ast.CallExpr) {
	callee := c.Fun
	if generic, ok := callee.(*ast.IndexExpr); ok {
		callee = generic.X
	}

	switch f.qualified(callee) {
	case "controller.NewUnmanaged", "controller.NewTypedUnmanaged":
		if len(c.Args) == 3 {
			f.addEdit(c, fmt.Sprintf("remove the argument %s. To keep its logger and its defaults for controllers, "+
				"first call DefaultFromConfig(%[1]s.GetControllerOptions()) on the options", types.ExprString(c.Args[1])))
		}
	case "log.NewKubeAPIWarningLogger":
		if len(c.Args) == 2 {
			f.addEdit(c, "remove the first argument of NewKubeAPIWarningLogger, which now takes the logger from each request's context")
		}
	case "apiutil.RESTClientForGVK":
		if len(c.Args) == 5 {
			// The old function disabled protobuf if and only if the object was unstructured.
			f.addEdit(c, fmt.Sprintf("pass %s twice to RESTClientForGVK: as forceDisableProtoBuf and as isUnstructured",
				types.ExprString(c.Args[1])))
		}
	}
}

// checkCall reports calls to webhook APIs that have changed since controller-runtime v0.22. parents
// holds the nodes that enclose c.
func (f *sourceFile) checkCall(c *ast.CallExpr, parents []ast.Node) {
	callee, ok := c.Fun.(*ast.SelectorExpr)
	if !ok {
		return
	}

	name, function := callee.Sel.Name, f.qualified(callee)
	switch {
	case strings.HasSuffix(function, "WebhookManagedBy"):
		f.untypedWebhooks = len(c.Args) == 1
		if f.untypedWebhooks {
			f.addEdit(c, fmt.Sprintf("use %s(%s, %s), and remove .For(%[3]s)",
				types.ExprString(callee), types.ExprString(c.Args[0]), argumentOfFor(parents)))
		}
	case function == "conversion.NewWebhookHandler" && len(c.Args) == 1:
		f.addEdit(c, "pass mgr.GetConverterRegistry() as the second argument to NewWebhookHandler")
	case function != "":
		// Other package-level functions need no edit. The remaining cases are for methods.
	case f.untypedWebhooks && (name == "WithDefaulter" || name == "WithValidator"):
		f.addEdit(callee.Sel, fmt.Sprintf("use WithCustom%s instead of %s, "+
			"or change the webhook's methods to accept your API type instead of runtime.Object",
			strings.TrimPrefix(name, "With"), name))
	case name == "WithCustomPath":
		f.addEdit(callee.Sel, "use WithDefaulterCustomPath or WithValidatorCustomPath instead of WithCustomPath")
	}
}

// argumentOfFor returns the source text of x in a call .For(x) among the nodes of chain, or a
// placeholder if there is no such call.
func argumentOfFor(chain []ast.Node) string {
	for _, node := range chain {
		if c, ok := node.(*ast.CallExpr); ok && len(c.Args) == 1 {
			if callee, ok := c.Fun.(*ast.SelectorExpr); ok && callee.Sel.Name == "For" {
				return types.ExprString(c.Args[0])
			}
		}
	}
	return "&YourKind{}"
}

// qualified returns "package.Name", such as "log.Log", if e refers to a name in a package of
// controller-runtime, and "" otherwise. The result does not depend on any import alias.
func (f *sourceFile) qualified(e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		if x, ok := selector.X.(*ast.Ident); ok && f.packages[x.Name] != "" {
			return f.packages[x.Name] + "." + selector.Sel.Name
		}
	}
	return ""
}
