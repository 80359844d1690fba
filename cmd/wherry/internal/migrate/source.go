// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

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

// withoutEffect are variables of controller-runtime's packages that Wherry does not read again, and what to do in their place.
// compat/README.md has the whole list of what is different.
var withoutEffect = map[string]string{
	"log.Log":      "call log.SetLogger",
	"healthz.Ping": "pass your own checker to AddHealthzCheck",
	"client.Apply": "pass your own patch to Patch",
	"client.Merge": "pass your own patch to Patch",
}

// lockAdapter is the package that converts a resource lock of client-go.
const lockAdapter = origin.Root + "/manager/leaderelection/resourcelock"

const lockAdvice = "a lock of client-go needs " + lockAdapter + ".New around it"

// sourceFile is a Go file under inspection.
type sourceFile struct {
	*inspection
	set *token.FileSet
	// packages are the imports of controller-runtime: by their name in this file, the last part of their path.
	packages map[string]string
	// untypedWebhooks is whether a webhook builder was made as in v0.22.
	untypedWebhooks bool
}

// source inspects a Go file. One with syntax errors is left to the compiler.
func (in *inspection) source(name string, text []byte) {
	f := &sourceFile{inspection: in, set: token.NewFileSet(), packages: map[string]string{}}
	file, err := parser.ParseFile(f.set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return
	}
	for _, i := range file.Imports {
		in.usesEnvtest = in.usesEnvtest || strings.Trim(i.Path.Value, "\"`") == origin.ControllerRuntime+"/pkg/envtest"
		switch p := strings.Trim(i.Path.Value, "\"`"); {
		case strings.HasPrefix(p+"/", origin.Root+"/"):
			in.importsWherry = f.place(i)
			in.wrapsLock = in.wrapsLock || p == lockAdapter
		case !strings.HasPrefix(p+"/", origin.ControllerRuntime+"/"):
			in.imports[p] = append(in.imports[p], f.place(i))
		case i.Name != nil:
			f.packages[i.Name.Name] = path.Base(p)
		default:
			f.packages[strings.ReplaceAll(path.Base(p), "-", "")] = path.Base(p)
		}
	}
	in.firstLine(name, text, func(line string) bool { return strings.Contains(line, `Setenv("KUBEBUILDER_ASSETS"`) }, "KUBEBUILDER_ASSETS: "+stockServer)
	if len(f.packages) == 0 {
		return
	}
	// Children come first, so that the calls of a chain are seen in the order in which they are written.
	var parents []ast.Node
	ast.Inspect(file, func(node ast.Node) bool {
		if node != nil {
			parents = append(parents, node)
			return true
		}
		node, parents = parents[len(parents)-1], parents[:len(parents)-1]
		switch node := node.(type) {
		case *ast.AssignStmt:
			f.assignment(node)
		case *ast.CompositeLit:
			f.literal(node)
		case *ast.CallExpr:
			f.call(node, parents)
		}
		return true
	})
}

func (f *sourceFile) place(at ast.Node) string {
	position := f.set.Position(at.Pos())
	return fmt.Sprintf("%s:%d", position.Filename, position.Line)
}

func (f *sourceFile) edit(at ast.Node, how string) { f.edits = append(f.edits, f.place(at)+": "+how) }

func (f *sourceFile) find(at ast.Node, what string) {
	f.findings = append(f.findings, f.place(at)+": "+what)
}

func (f *sourceFile) assignment(a *ast.AssignStmt) {
	for _, left := range a.Lhs {
		variable := f.qualified(left)
		if remedy, is := withoutEffect[variable]; is {
			f.find(left, "assigning to "+variable+" has no effect: "+remedy)
		} else if strings.HasPrefix(variable, "envtest.Default") {
			f.find(left, "assigning to "+variable+" has no effect: set the field of envtest.Environment")
		} else if field, is := left.(*ast.SelectorExpr); is {
			f.field(field.Sel)
		}
	}
}

func (f *sourceFile) literal(l *ast.CompositeLit) {
	for _, element := range l.Elts {
		pair, is := element.(*ast.KeyValueExpr)
		if !is {
			continue
		}
		f.field(pair.Key)
		if f.qualified(l.Type) == "controllertest.FakeInformer" && types.ExprString(pair.Key) == "Synced" {
			f.edit(l, "write controllertest.NewFakeInformer(), with the argument controllertest.Synced for one that has synced")
		}
	}
}

// field inspects the name of a field that is set.
func (f *sourceFile) field(name ast.Expr) {
	switch types.ExprString(name) {
	case "LeaderElectionResourceLockInterface":
		f.find(name, lockAdvice)
	case "DownloadBinaryAssets":
		f.find(name, "DownloadBinaryAssets has no effect: tests start Wherry's API server. For another version of Kubernetes, set KUBEBUILDER_ASSETS")
	case "BinaryAssetsDirectory":
		f.find(name, "BinaryAssetsDirectory: "+stockServer)
	}
}

func (f *sourceFile) call(c *ast.CallExpr, parents []ast.Node) {
	called, is := c.Fun.(*ast.SelectorExpr)
	if !is {
		return
	}
	name, function := called.Sel.Name, f.qualified(called)
	switch {
	case strings.HasSuffix(function, "WebhookManagedBy"):
		if f.untypedWebhooks = len(c.Args) == 1; f.untypedWebhooks {
			f.edit(c, fmt.Sprintf("write %s(%s, %s), and remove .For(%[3]s)", types.ExprString(called), types.ExprString(c.Args[0]), argumentOfFor(parents)))
		}
	case function == "conversion.NewWebhookHandler" && len(c.Args) == 1:
		f.edit(c, "give NewWebhookHandler the second argument mgr.GetConverterRegistry()")
	case function != "":
	case f.untypedWebhooks && (name == "WithDefaulter" || name == "WithValidator"):
		f.edit(called.Sel, fmt.Sprintf("write WithCustom%s instead of %s, or let its methods take your kind instead of runtime.Object", strings.TrimPrefix(name, "With"), name))
	case name == "WithCustomPath":
		f.edit(called.Sel, "write WithDefaulterCustomPath or WithValidatorCustomPath instead of WithCustomPath")
	}
}

// argumentOfFor returns the argument of For in a chain of calls, or an example.
func argumentOfFor(chain []ast.Node) string {
	for _, node := range chain {
		if c, is := node.(*ast.CallExpr); is && len(c.Args) == 1 {
			if called, is := c.Fun.(*ast.SelectorExpr); is && called.Sel.Name == "For" {
				return types.ExprString(c.Args[0])
			}
		}
	}
	return "&YourKind{}"
}

// qualified returns an expression such as log.Log with the package's own name, or "".
func (f *sourceFile) qualified(e ast.Expr) string {
	if selector, is := e.(*ast.SelectorExpr); is {
		if x, is := selector.X.(*ast.Ident); is && f.packages[x.Name] != "" {
			return f.packages[x.Name] + "." + selector.Sel.Name
		}
	}
	return ""
}
